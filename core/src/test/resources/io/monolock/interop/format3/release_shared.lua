-- SPDX-License-Identifier: Apache-2.0
-- Releases the read locks or permits of one or more holders of the same keys.
-- KEYS     the lock keys, then their :shared keys, then their :about keys
-- ARGV     for each holder: owner token, ms for which it stays a holder ('0' to leave now)
-- Returns  for each holder 1, or 0 with nothing changed if it does not hold all keys
-- include lock clock share holders
local count, now = #KEYS / 3, Clock.now()

local sets = {}
for lock = 1, count do
  local value = Lock.read(lock)
  sets[lock] = Lock.isShared(value) and Holders.of(lock, count, value, now)
end

local function holdsAll(token)
  for _, set in ipairs(sets) do
    if not set or not Holders.expiry(set, token) then
      return false
    end
  end
  return true
end

local replies, leaving = {}, {}
for holder = 1, #ARGV / 2 do
  local token, keepFor = ARGV[2 * holder - 1], ARGV[2 * holder]
  if keepFor ~= '0' and not Clock.isTtl(keepFor) then
    return redis.error_reply(Clock.INVALID_TTL)
  end
  local isHolder = not leaving[token] and holdsAll(token)
  replies[holder] = isHolder and 1 or 0
  if isHolder and keepFor == '0' then
    leaving[token] = true
  elseif isHolder then
    for _, set in ipairs(sets) do
      Holders.keep(set, token, keepFor)
    end
  end
end
if next(leaving) then
  for _, set in ipairs(sets) do
    Holders.remove(set, leaving)
  end
end
return replies
