-- SPDX-License-Identifier: Apache-2.0
-- Acquires all keys exclusively, or none, in FIFO order. A transfer releases them in either case.
-- KEYS     see request.lua
-- ARGV     see request.lua
-- Returns  a list; see attempt.lua
-- include shortcut
local token, metadata, ttl = ARGV[ARG.token], ARGV[ARG.metadata], ARGV[ARG.ttl]
if Shortcut.isUncontended() and redis.call('SET', KEYS[1], token .. metadata, 'NX', 'PX', ttl) then
  return {Reply.GRANTED}
end

-- include request lock clock reply share overflow queue ticket attempt
local count, from = Request.count, Request.from
if from and not Lock.ownsAll(count, from) then
  return {Reply.NOT_HELD}
end
local attempt, failure = Attempt.open()
if failure then
  return failure
end

local needed, values, ttls, shared = {}, {}, {}, false
for lock = 1, count do
  local value = not from and Lock.read(lock)
  values[lock], shared = value, shared or Lock.isShared(value)
  if Lock.isOwnedBy(value, token) then
    ttls[lock] = Clock.format(math.max(redis.call('PTTL', KEYS[lock]), ttl + 0))
  elseif Lock.isShared(value) and Share.expiry(count + lock, token, attempt.now) then
    return redis.error_reply('MODE the token already holds the key in shared mode: ' .. KEYS[lock])
  else
    table.insert(needed, lock)
  end
end

local refusal = Attempt.decide(attempt, needed, shared, function(lock)
  return values[lock] and Lock.ttl(lock)
end)
if refusal then
  for lock = 1, from and count or 0 do
    redis.call('DEL', KEYS[lock])
  end
  return refusal
end

local fencingToken
if Request.fenced then
  -- include fence
  fencingToken, failure = Fence.issue(count, token, #needed == 0, attempt.micros)
  if failure then
    return failure
  end
end
for lock = 1, count do
  redis.call('SET', KEYS[lock], token .. metadata, 'PX', ttls[lock] or ttl)
end
return Attempt.grant(attempt, #needed < count, fencingToken)
