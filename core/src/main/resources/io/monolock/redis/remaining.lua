-- SPDX-License-Identifier: Apache-2.0
-- Reads the remaining TTL of an exclusive lock.
-- KEYS     the lock keys
-- arg token  owner token
-- arg touch  '1' to write as well; see touch.lua
-- Returns  the shortest TTL in ms, or 0 if the token does not hold all keys or a key has no TTL
-- include lock touch
local token, shortest = ARGV[ARG.token], math.huge

if not Lock.ownsAll(#KEYS, token) then
  return 0
end
for key = 1, #KEYS do
  shortest = math.min(shortest, redis.call('PTTL', KEYS[key]))
end
return Touch.ifRequested(ARGV[ARG.touch], math.max(shortest, 0))
