-- SPDX-License-Identifier: Apache-2.0
-- Acquires a read lock or a permit on all keys, or on none, in FIFO order. A transfer releases the
-- previous holder's permit in either case.
-- KEYS     see request.lua
-- ARGV     see request.lua
-- Returns  a list; see attempt.lua
-- include shortcut
local token, metadata, ttl = ARGV[ARG.token], ARGV[ARG.metadata], ARGV[ARG.ttl]
local weight, isAdded, admission = ARGV[ARG.weight] and tonumber(ARGV[ARG.weight]) or 1, false, nil
if Shortcut.isUncontended() then
  isAdded, admission = Shortcut.add(token, metadata, ttl, ARGV[ARG.permits], weight)
end
if isAdded then
  return {Reply.GRANTED}
end

-- include lock clock share holders
if admission then
  Holders.add(Holders.of(Shortcut.LOCK, 1, admission.value, admission.now, admission.micros),
    {{token = token, metadata = metadata, ttl = ttl, weight = weight}})
  return {Reply.GRANTED}
end

-- include request reply overflow queue ticket attempt
local count, from = Request.count, Request.from
local attempt, failure = Attempt.open()
if failure then
  return failure
end

local sets, held = {}, {}
for lock = 1, count do
  local value = Lock.read(lock)
  sets[lock] = (not value or Lock.isShared(value)) and Holders.of(lock, count, value, attempt.now, attempt.micros)
  held[lock] = sets[lock] and Holders.weight(sets[lock], token)
  if from and not (sets[lock] and Holders.expiry(sets[lock], from)) then
    return {Reply.NOT_HELD}
  elseif Lock.isOwnedBy(value, token) then
    return redis.error_reply('MODE the token already holds the key exclusively: ' .. KEYS[lock])
  elseif held[lock] and held[lock] < weight then
    return redis.error_reply('WEIGHT the token holds ' .. held[lock] .. ' of the permits of ' .. KEYS[lock])
  end
end

local needed, shared = {}, false
for lock, set in ipairs(sets) do
  local wasShared = set and not set.isFree
  if from then
    Holders.remove(set, {[from] = Share.weight(set.key, from, set.now)})
  end
  if not held[lock] or from == token then
    table.insert(needed, lock)
    shared = shared or wasShared
  end
end

local refusal = Attempt.decide(attempt, needed, shared, function(lock)
  if not sets[lock] then
    return Lock.ttl(lock)
  end
  return Holders.waitForPermit(sets[lock], Request.permits, weight)
end)
if refusal then
  return refusal
end

for _, set in ipairs(from and {} or sets) do
  failure = failure or Holders.clear(set)
end
local fencingToken
if Request.fenced and not failure then
  -- include fence
  -- Concurrent readers get the same fencing token, because its owner is the value of the lock key.
  fencingToken, failure = Fence.issue(count, sets[1].value, true, attempt.micros)
end
if failure then
  return failure
end
for lock, set in ipairs(sets) do
  -- A token that reenters keeps the weight that it has.
  Holders.add(set, {{token = token, metadata = metadata, ttl = ttl, weight = held[lock] or weight}})
end
return Attempt.grant(attempt, #needed < count, fencingToken)
