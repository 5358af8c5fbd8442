-- SPDX-License-Identifier: Apache-2.0
-- Releases an exclusive lock.
-- KEYS     the lock keys
-- arg token    owner token
-- arg keepFor  ms for which the keys stay locked; '0' (default) frees them now
-- Returns  1, or 0 with nothing changed if the token does not hold all keys
local TOKEN_LENGTH = 22
local token, keepFor = ARGV[ARG.token], ARGV[ARG.keepFor] ~= '0' and ARGV[ARG.keepFor]

-- Shortcut for the holder of one key. Loading the modules costs as much as the release itself.
if #KEYS == 1 and not keepFor then
  local value = redis.pcall('GETEX', KEYS[1])
  if type(value) == 'string' and string.sub(value, 1, TOKEN_LENGTH) == token then
    return redis.call('DEL', KEYS[1])
  end
end

-- include lock clock
if keepFor and not Clock.isTtl(keepFor) then
  return redis.error_reply(Clock.INVALID_TTL)
elseif not Lock.ownsAll(#KEYS, token) then
  return 0
end
for key = 1, #KEYS do
  if keepFor then
    redis.call('PEXPIRE', KEYS[key], keepFor)
  else
    redis.call('DEL', KEYS[key])
  end
end
return 1
