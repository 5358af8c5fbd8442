-- SPDX-License-Identifier: Apache-2.0
-- Acquires all keys exclusively, or none, in FIFO order.
-- KEYS     the lock keys, then one group each of their :shared, :about, :queue and overflow keys,
--          then the caller's tickets unless ARGV[8] is '0', then the fence keys if fenced
-- ARGV[1]  owner token
-- ARGV[2]  metadata
-- ARGV[3]  TTL in ms
-- ARGV[4]  '1' to issue a fencing token
-- ARGV[5]  '2' for a dry run that queues the caller but takes nothing
-- ARGV[6]  the maximum number of holders: always '1'
-- ARGV[7]  time waited in microseconds
-- ARGV[8]  if refused: '0' do not queue, '1' keep the queue entry, '2' create a new one
-- Returns  a list; see attempt.lua
do
  -- Shortcut for a first attempt on one free key without fencing or waiters.
  local KEYS_OF_ONE_LOCK, QUEUE, GRANTED = 5, 4, 2
  local value, ttl, isDryRun = ARGV[1] .. ARGV[2], ARGV[3], ARGV[5] == '2'
  if #KEYS == KEYS_OF_ONE_LOCK and not isDryRun and #redis.call('HGETALL', KEYS[QUEUE]) == 0
      and redis.call('SET', KEYS[1], value, 'NX', 'PX', ttl) then
    return {GRANTED}
  end
end

-- include lock clock reply share overflow queue attempt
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

local token, count = attempt.token, attempt.count
local owned, ttls, shared = 0, {}, false
for lock = 1, count do
  local value = Lock.read(lock)
  shared = shared or Lock.isShared(value)
  if Lock.isOwnedBy(value, token) then
    owned = owned + 1
    ttls[lock] = math.max(redis.call('PTTL', KEYS[lock]), attempt.ttl)
  elseif Lock.isShared(value) and Share.expiry(count + lock, token, attempt.now) then
    return redis.error_reply('MODE the token already holds the key in shared mode: ' .. KEYS[lock])
  elseif Attempt.checkQueue(attempt, lock) and value then
    Attempt.block(attempt, lock, Lock.ttl(lock))
  end
end
if attempt.wait then
  return Attempt.refuse(attempt, shared)
elseif attempt.isDryRun then
  -- Tracks the free keys, which another client may take before the real attempt.
  for lock = 1, count do
    redis.call('PTTL', KEYS[lock])
  end
  return {Reply.granted()}
end

local fencingToken
if attempt.fenced then
  -- include fence
  fencingToken, failure = Fence.issue(count, token, owned == count, attempt.micros)
  if failure then
    return failure
  end
end
for lock = 1, count do
  redis.call('SET', KEYS[lock], token .. attempt.metadata, 'PX', Clock.format(ttls[lock] or attempt.ttl))
end
return Attempt.grant(attempt, owned > 0, fencingToken)
