-- SPDX-License-Identifier: Apache-2.0
-- Checks whether a token holds any of the keys in shared mode.
-- KEYS     the lock keys, then their :shared keys
-- arg token  owner token
-- Returns  1 or 0
-- include lock clock share
local token, count, now = ARGV[ARG.token], #KEYS / 2, Clock.now()

for lock = 1, count do
  if Share.heldUntil(lock, count + lock, token, now) then
    return 1
  end
end
return 0
