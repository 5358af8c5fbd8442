-- SPDX-License-Identifier: Apache-2.0
-- Deletes a lock regardless of its holders. Fails for application data and another library's hash.
-- KEYS[1]    the lock key
-- KEYS[2-3]  its :shared and :about keys (optional)
-- Returns    0 if it was free, 1 if it was deleted, 2 if it is shared and KEYS[2-3] are needed
-- include lock
local LOCK, HOLDERS, ABOUT = 1, 2, 3
local WAS_FREE, DELETED, NEEDS_AUXILIARY_KEYS = 0, 1, 2
local TOKEN_PATTERN = '^' .. string.rep('[%w_-]', Lock.TOKEN_LENGTH)

local value = redis.call('GETEX', KEYS[LOCK])
if not value then
  return WAS_FREE
elseif Lock.ttl(LOCK) == math.huge and not string.find(value, TOKEN_PATTERN) then
  return redis.error_reply('NOLOCK the key has no TTL and its value does not start with a token')
elseif not Lock.isShared(value) then
  redis.call('DEL', KEYS[LOCK])
elseif #KEYS == 1 then
  return NEEDS_AUXILIARY_KEYS
else
  redis.call('DEL', KEYS[LOCK], KEYS[HOLDERS], KEYS[ABOUT])
end
return DELETED
