-- SPDX-License-Identifier: Apache-2.0
-- Reads the remaining TTL of a read lock or a permit.
-- KEYS     the lock keys, then their :shared keys
-- arg token  owner token
-- arg touch  '1' to write as well; see touch.lua
-- Returns  the shortest TTL in ms, or 0 if the token does not hold all keys
-- include lock clock share touch
local token, count, shortest, now = ARGV[ARG.token], #KEYS / 2, math.huge, Clock.now()

for lock = 1, count do
  local expiry = Share.heldUntil(lock, count + lock, token, now)
  if not expiry then
    return 0
  end
  shortest = math.min(shortest, expiry - now)
end
return Touch.ifRequested(ARGV[ARG.touch], shortest)
