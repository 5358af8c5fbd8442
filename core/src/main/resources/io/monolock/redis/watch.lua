-- SPDX-License-Identifier: Apache-2.0
-- Makes Redis notify this connection when one of some waiters leaves the queue or renews its entry.
-- KEYS     the waiters' tickets
-- Returns  1, or 0 if a waiter has already left or runs a version without tickets

-- GETEX is not tracked. A missing ticket never changes, so Redis would track it indefinitely.
for ticket = 1, #KEYS do
  if not redis.call('GETEX', KEYS[ticket]) then
    return 0
  end
  redis.call('PTTL', KEYS[ticket])
end
return 1
