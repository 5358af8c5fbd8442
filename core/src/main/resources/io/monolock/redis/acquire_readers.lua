-- SPDX-License-Identifier: Apache-2.0
-- Admits several readers of one key at once, if they need neither to wait nor to leave the queue.
-- KEYS     the lock key and its :shared, :about, :queue and overflow keys
-- ARGV     for each reader: owner token, metadata, TTL in ms, time waited in microseconds
-- Returns  for each reader a granted code (see reply.lua), or 0 if it must use acquire_shared.lua
-- include lock clock reply share holders overflow queue
local LOCK, QUEUE, OVERFLOW, ARGS_PER_READER, NOT_ADMITTED = 1, 4, 5, 4, 0

local replies = {}
for i = 1, #ARGV / ARGS_PER_READER do
  replies[i] = NOT_ADMITTED
end
Lock.requireMemory()
local value = Lock.read(LOCK)
if value and not Lock.isShared(value) then
  return replies
end
local now, micros = Clock.now()
local queue, failure = Queue.open(QUEUE, OVERFLOW, now)
if failure then
  return failure
end

local set, admitted, isAdmitted = Holders.of(LOCK, 1, value, now, micros), {}, {}
for i = 1, #replies do
  local offset = (i - 1) * ARGS_PER_READER
  local token, metadata, ttl, waited = ARGV[offset + 1], ARGV[offset + 2], ARGV[offset + 3], ARGV[offset + 4]
  local ahead = Queue.position(queue, {token = token, kind = Queue.SHARED, arrival = micros - waited})
  if ahead == 0 and Clock.isTtl(ttl) and not Queue.find(queue, token) then
    local reenters = isAdmitted[token] or Holders.expiry(set, token)
    isAdmitted[token] = true
    table.insert(admitted, {token = token, metadata = metadata, ttl = ttl})
    replies[i] = Reply.granted(reenters, nil, not reenters and Queue.hasOthers(queue, token))
  end
end
if #admitted > 0 then
  failure = Holders.clear(set)
  if failure then
    return failure
  end
  Holders.add(set, admitted)
end
return replies
