-- SPDX-License-Identifier: Apache-2.0
-- Releases all keys, and grants them to the next holder unless another waiter is ahead of it.
-- KEYS       as in acquire_fair.lua
-- ARGV[1-8]  as in acquire_fair.lua, for the next holder
-- ARGV[9]    owner token of the current holder
-- Returns    a list (see attempt.lua), or {0} if the current holder does not hold all keys
-- include lock clock reply overflow queue attempt
local attempt, failure = Attempt.parse(ARGV)
if failure then
  return failure
elseif not Lock.ownsAll(attempt.count, attempt.from) then
  return {Reply.NOT_HELD}
end
failure = Attempt.openQueues(attempt)
if failure then
  return failure
end

for lock = 1, attempt.count do
  Attempt.checkQueue(attempt, lock)
end
if attempt.wait then
  for lock = 1, attempt.count do
    redis.call('DEL', KEYS[lock])
  end
  return Attempt.refuse(attempt, false)
end

local fencingToken
if attempt.fenced then
  -- include fence
  fencingToken, failure = Fence.issue(attempt.count, attempt.token, false, attempt.micros)
  if failure then
    return failure
  end
end
for lock = 1, attempt.count do
  redis.call('SET', KEYS[lock], attempt.token .. attempt.metadata, 'PX', Clock.format(attempt.ttl))
end
return Attempt.grant(attempt, false, fencingToken)
