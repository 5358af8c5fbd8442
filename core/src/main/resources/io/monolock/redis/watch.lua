-- SPDX-License-Identifier: Apache-2.0
-- Makes Redis notify this connection when one of some waiters leaves the queue, moves or renews its
-- entry.
-- KEYS     the waiters' tickets
-- Returns  0 if a waiter has already left or its ticket is lost;
--          2 if a waiter has moved back, perhaps since the caller's attempt; otherwise 1
-- include ticket
local MISSING, TRACKED, MOVED = 0, 1, 2

local reply = TRACKED
for ticket = 1, #KEYS do
  -- GETEX is not tracked. A missing ticket never changes, so Redis would track it indefinitely.
  local value = redis.call('GETEX', KEYS[ticket])
  if not value then
    return MISSING
  end
  redis.call('PTTL', KEYS[ticket])
  reply = value == Ticket.MOVED and MOVED or reply
end
return reply
