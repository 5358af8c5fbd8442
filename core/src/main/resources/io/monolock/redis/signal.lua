-- SPDX-License-Identifier: Apache-2.0
-- Makes Redis run the oldest attempt that is parked on a list.
-- KEYS[1]  the list
-- Returns  1
local LIST = 1
-- How long an unused signal waits for an attempt that is about to be parked, in ms.
local TTL = '10'

-- Only the first signal sets the TTL, so unused ones cannot accumulate.
if redis.call('LPUSH', KEYS[LIST], '1') == 1 and redis.pcall('PEXPIRE', KEYS[LIST], TTL) ~= 1 then
  redis.call('DEL', KEYS[LIST])
  return redis.error_reply('NOPERM signals require PEXPIRE')
end
return 1
