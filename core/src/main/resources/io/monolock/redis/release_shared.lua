-- SPDX-License-Identifier: Apache-2.0
-- Releases the read locks or permits of one or more holders of the same keys.
-- KEYS     the lock keys, then their :shared keys, then their :about keys
-- ARGV     for each holder:
-- arg token    owner token
-- arg keepFor  ms for which it stays a holder; '0' to leave now
-- Returns  for each holder 1, or 0 with nothing changed if it does not hold all keys,
--          or 2 with nothing changed if it does not fit in the batch
-- include shortcut
local isRemoved, weightedAt = false, nil
if #KEYS == 3 and #ARGV == #ARG and ARGV[ARG.keepFor] == '0' then
  isRemoved, weightedAt = Shortcut.remove(ARGV[ARG.token])
end
if isRemoved then
  return {1}
end

-- include lock clock share holders
if weightedAt then
  local token, set = ARGV[ARG.token], Holders.of(Shortcut.LOCK, 1, Lock.SHARED_PREFIX, weightedAt)
  Holders.remove(set, {[token] = Share.weight(set.key, token, set.now, 2)})
  return {1}
end

local count, now = #KEYS / 3, Clock.now()
local sets = {}
for lock = 1, count do
  local value = Lock.read(lock)
  sets[lock] = Lock.isShared(value) and Holders.of(lock, count, value, now)
  if sets[lock] then
    sets[lock].leaving = {}
  end
end

-- Returns the token's weight on each key and their sum, or nil if it does not hold all keys.
local function weightsOf(token)
  local weights, sum = {}, 0
  for lock, set in ipairs(sets) do
    weights[lock] = set and set.leaving[token] == nil and Holders.weight(set, token)
    if not weights[lock] then
      return nil
    end
    sum = sum + weights[lock]
  end
  return weights, sum
end

local replies = {}
for holder = 1, #ARGV / #ARG do
  local offset = (holder - 1) * #ARG
  local token, keepFor = ARGV[offset + ARG.token], ARGV[offset + ARG.keepFor]
  if keepFor ~= '0' and not Clock.isTtl(keepFor) then
    return redis.error_reply(Clock.INVALID_TTL)
  end
  local weights, sum = weightsOf(token)
  replies[holder] = not weights and 0 or Holders.fitInBatch(sum) and 1 or Holders.SKIPPED
  for lock, set in ipairs(replies[holder] == 1 and sets or {}) do
    if keepFor == '0' then
      set.leaving[token] = weights[lock]
    else
      Holders.keep(set, token, weights[lock], keepFor)
    end
  end
end
for _, set in ipairs(sets) do
  if set and next(set.leaving) then
    Holders.remove(set, set.leaving)
  end
end
return replies
