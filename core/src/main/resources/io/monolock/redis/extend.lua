-- SPDX-License-Identifier: Apache-2.0
-- Extends an exclusive lock. Never shortens a TTL.
-- KEYS     the lock keys
-- arg token  owner token
-- arg ttl    TTL in ms
-- Returns  1, or 0 with nothing changed if the token does not hold all keys
-- include lock clock
local token, ttl = ARGV[ARG.token], ARGV[ARG.ttl]

if not Clock.isTtl(ttl) then
  return redis.error_reply(Clock.INVALID_TTL)
elseif not Lock.ownsAll(#KEYS, token) then
  return 0
end
for key = 1, #KEYS do
  -- GT usually saves a command, but requires Redis 7 and leaves a key without a TTL alone.
  local isExtended = redis.REDIS_VERSION_NUM and redis.call('PEXPIRE', KEYS[key], ttl, 'GT') == 1
  if not isExtended and redis.call('PTTL', KEYS[key]) < tonumber(ttl) then
    redis.call('PEXPIRE', KEYS[key], ttl)
  end
end
return 1
