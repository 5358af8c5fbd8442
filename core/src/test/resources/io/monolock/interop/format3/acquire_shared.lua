-- SPDX-License-Identifier: Apache-2.0
-- Acquires a read lock or a permit on all keys, or on none, in FIFO order.
-- KEYS     the lock keys, then one group each of their :shared, :about, :queue and overflow keys,
--          then the caller's tickets unless ARGV[8] is '0', then the fence keys if fenced
-- ARGV[1]  owner token
-- ARGV[2]  metadata
-- ARGV[3]  TTL in ms
-- ARGV[4]  '1' to issue a fencing token
-- ARGV[5]  '2' for a dry run that queues the caller but takes nothing
-- ARGV[6]  the maximum number of holders: '0' for unlimited
-- ARGV[7]  time waited in microseconds
-- ARGV[8]  if refused: '0' do not queue, '1' keep the queue entry, '2' create a new one
-- Returns  a list; see attempt.lua
-- include lock clock reply share holders
local KEYS_OF_ONE_LOCK, LOCK, QUEUE, UNLIMITED = 5, 1, 4, 0

-- Shortcut for a first attempt on one key without fencing or waiters. Loading the queue modules
-- would double its cost.
if #KEYS == KEYS_OF_ONE_LOCK and #redis.call('HGETALL', KEYS[QUEUE]) == 0 then
  local holder = {token = ARGV[1], metadata = ARGV[2], ttl = ARGV[3]}
  local isDryRun, permits = ARGV[5] == '2', tonumber(ARGV[6])
  Lock.requireMemory()
  local value = Lock.read(LOCK)
  if (not value or Lock.isShared(value)) and not isDryRun and Clock.isTtl(holder.ttl) then
    local set = Holders.of(LOCK, 1, value, Clock.now())
    local heldUntil = Holders.expiry(set, holder.token)
    local wait = not heldUntil and permits ~= UNLIMITED and Holders.waitForPermit(set, permits)
    local refusal = wait and {Reply.busy(wait, 0, true), LOCK} or Holders.clear(set)
    if refusal then
      return refusal
    end
    Holders.add(set, {holder})
    return {Reply.granted(heldUntil)}
  elseif value and not Lock.isShared(value) and not Lock.isOwnedBy(value, holder.token) then
    return {Reply.busy(Lock.ttl(LOCK), 0, false), LOCK}
  end
end

-- include overflow queue attempt
local attempt, failure = Attempt.parse(ARGV)
if failure then
  return failure
elseif attempt.entry ~= Attempt.KEEP_ENTRY then
  Lock.requireMemory()
end
failure = Attempt.openQueues(attempt)
if failure then
  return failure
end

local token, count, now = attempt.token, attempt.count, attempt.now
local sets, heldUntil, shared = {}, {}, false
for lock = 1, count do
  local value = Lock.read(lock)
  if Lock.isOwnedBy(value, token) then
    return redis.error_reply('MODE the token already holds the key exclusively: ' .. KEYS[lock])
  elseif not value or Lock.isShared(value) then
    sets[lock] = Holders.of(lock, count, value, now, attempt.micros)
    heldUntil[lock] = Holders.expiry(sets[lock], token)
  end
  if not heldUntil[lock] then
    shared = shared or Lock.isShared(value)
    local isNext = Attempt.checkQueue(attempt, lock)
    if isNext and not sets[lock] then
      Attempt.block(attempt, lock, Lock.ttl(lock))
    elseif isNext and attempt.kind == Queue.PERMIT then
      Attempt.block(attempt, lock, Holders.waitForPermit(sets[lock], attempt.permits))
    end
  end
end
if attempt.wait then
  return Attempt.refuse(attempt, shared)
elseif attempt.isDryRun then
  return {Reply.granted()}
end

for _, set in ipairs(sets) do
  failure = failure or Holders.clear(set)
end
local fencingToken
if attempt.fenced and not failure then
  -- include fence
  -- Concurrent readers get the same fencing token, because its owner is the value of the lock key.
  fencingToken, failure = Fence.issue(count, sets[1].value, true, attempt.micros)
end
if failure then
  return failure
end
for _, set in ipairs(sets) do
  Holders.add(set, {attempt})
end
return Attempt.grant(attempt, next(heldUntil) ~= nil, fencingToken)
