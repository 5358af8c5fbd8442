-- SPDX-License-Identifier: Apache-2.0
-- Reads a key of any type.
-- KEYS[1]  the lock key
-- arg maxBytes  the maximum number of bytes to return
-- Returns  {PTTL, value} for a string, {PTTL, ''} for another library's hash, otherwise {PTTL}
-- include lock
local LOCK, maxBytes = 1, tonumber(ARGV[ARG.maxBytes])

local value = redis.pcall('GETEX', KEYS[LOCK])
if Lock.isWrongType(value) then
  value = Lock.isForeign(LOCK) and ''
elseif type(value) == 'table' then
  return value
end
return {redis.call('PTTL', KEYS[LOCK]), value and string.sub(value, 1, maxBytes) or nil}
