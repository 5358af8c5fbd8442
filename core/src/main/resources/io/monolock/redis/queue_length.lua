-- SPDX-License-Identifier: Apache-2.0
-- Counts the queued waiters of a key.
-- KEYS[1]  the :queue key
-- KEYS[2]  the overflow key
-- Returns  the number of entries that have not expired
-- include lock clock overflow queue
local QUEUE, OVERFLOW = 1, 2
local fields, now = redis.call('HGETALL', KEYS[QUEUE]), Clock.now()

local length, overflows = 0, false
for i = 2, #fields, 2 do
  local arrival, expiry = string.match(fields[i], Queue.FORMAT)
  if arrival == Queue.LAST then
    overflows = true
  elseif expiry and Queue.isLive(tonumber(expiry), now) then
    length = length + 1
  end
end
if overflows then
  length = length + redis.call('ZCOUNT', KEYS[OVERFLOW], Overflow.score(Overflow.EXPIRY, now + 1), '+inf')
end
return length
