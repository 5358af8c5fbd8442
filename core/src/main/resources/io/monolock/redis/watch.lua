-- SPDX-License-Identifier: Apache-2.0
-- Makes Redis notify this connection when a waiter leaves the queue or renews its entry.
-- KEYS[1]  the waiter's ticket
-- Returns  1, or 0 if the waiter has already left or runs a version without tickets
local TICKET = 1

-- GETEX is not tracked. A missing ticket never changes, so Redis would track it indefinitely.
if not redis.call('GETEX', KEYS[TICKET]) then
  return 0
end
redis.call('PTTL', KEYS[TICKET])
return 1
