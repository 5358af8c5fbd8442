-- SPDX-License-Identifier: Apache-2.0
-- Releases a permit on all keys, and grants it to the next holder unless another waiter is ahead of
-- it or the remaining holders reach its limit. A token that already has a permit keeps it.
-- KEYS       as in acquire_shared.lua
-- ARGV[1-8]  as in acquire_shared.lua, for the next holder
-- ARGV[9]    owner token of the current holder
-- Returns    a list (see attempt.lua), or {0} if the current holder does not hold all keys
-- include lock clock reply share holders overflow queue attempt
local attempt, failure = Attempt.parse(ARGV)
if failure then
  return failure
end

local token, now, sets, heldUntil = attempt.token, attempt.now, {}, {}
for lock = 1, attempt.count do
  local value = Lock.read(lock)
  sets[lock] = Lock.isShared(value) and Holders.of(lock, attempt.count, value, now)
  if not sets[lock] or not Holders.expiry(sets[lock], attempt.from) then
    return {Reply.NOT_HELD}
  end
end
failure = Attempt.openQueues(attempt)
if failure then
  return failure
end

for lock, set in ipairs(sets) do
  Holders.remove(set, {[attempt.from] = true})
  heldUntil[lock] = Holders.expiry(set, token)
  if not heldUntil[lock] and Attempt.checkQueue(attempt, lock) then
    Attempt.block(attempt, lock, Holders.waitForPermit(set, attempt.permits))
  end
end
if attempt.wait then
  return Attempt.refuse(attempt, true)
end
for _, set in ipairs(sets) do
  Holders.add(set, {attempt})
end
return Attempt.grant(attempt, next(heldUntil) ~= nil)
