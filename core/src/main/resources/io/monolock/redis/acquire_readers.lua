-- SPDX-License-Identifier: Apache-2.0
-- Admits several readers of one key at once, if they need neither to wait nor to leave the queue.
-- KEYS     the lock key and its :shared, :about, :queue and overflow keys
-- ARGV     for each reader:
-- arg token     owner token
-- arg metadata  text to store with the token
-- arg ttl       TTL in ms
-- arg waited    time waited in microseconds
-- Returns  for each reader a granted code (see reply.lua), or 0 if it must use acquire_shared.lua
-- include lock clock reply share holders overflow queue
local LOCK, QUEUE, OVERFLOW, NOT_ADMITTED = 1, 4, 5, 0

local replies = {}
for i = 1, #ARGV / #ARG do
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
  local offset = (i - 1) * #ARG
  local token, metadata, ttl = ARGV[offset + ARG.token], ARGV[offset + ARG.metadata], ARGV[offset + ARG.ttl]
  local reader = {token = token, kind = Queue.SHARED, arrival = micros - ARGV[offset + ARG.waited]}
  local held = Holders.weight(set, token)
  if not Queue.position(queue, reader).blocker and Clock.isTtl(ttl) and not Queue.find(queue, token)
      and Holders.fitInBatch(held or 1) then
    local reenters = isAdmitted[token] or held
    isAdmitted[token] = true
    table.insert(admitted, {token = token, metadata = metadata, ttl = ttl, weight = held or 1})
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
