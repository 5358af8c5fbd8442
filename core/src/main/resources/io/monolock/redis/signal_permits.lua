-- SPDX-License-Identifier: Apache-2.0
-- Signals the permit waiters that a release has let in. A waiter's list follows from the first byte
-- of its token, because a script can push only to the keys that its caller has declared.
-- KEYS     the :shared and :queue keys of one lock, then all its signal lists for permits
-- arg permits   the maximum number of holders
-- arg released  the number of permits that were released
-- Returns  1
-- include lock clock overflow queue signals
local HOLDERS, QUEUE = 1, 2
local now = Clock.now()

local free = ARGV[ARG.permits] - redis.call('ZCOUNT', KEYS[HOLDERS], '(' .. Clock.format(now), '+inf')
local waiters = free > 0 and Queue.peekPermitWaiters(QUEUE, now) or {}
-- The waiters for the other free permits were signalled by earlier releases.
for rank = math.max(1, free - ARGV[ARG.released] + 1), math.min(free, #waiters) do
  Signals.push(QUEUE + 1 + string.byte(waiters[rank], Queue.ARRIVAL_DIGITS + 1) % (#KEYS - QUEUE))
end
return 1
