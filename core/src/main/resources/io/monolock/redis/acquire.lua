-- SPDX-License-Identifier: Apache-2.0
-- Acquires all keys exclusively, or none, regardless of queued waiters.
-- KEYS     the lock keys, then their fence keys if fenced
-- arg token     owner token
-- arg metadata  text to store with the token
-- arg ttl       TTL in ms
-- arg fenced    '1' to issue a fencing token (optional)
-- arg style     '1' if tracked (optional)
-- Returns  a code; see reply.lua
local TRACKED = '1'
local token, ttl, fenced = ARGV[ARG.token], ARGV[ARG.ttl], ARGV[ARG.fenced] == '1'
local value, style = token .. ARGV[ARG.metadata], ARGV[ARG.style]
local count = fenced and #KEYS / 2 or #KEYS

-- A tracked attempt is a retry. It usually finds the key held, so it skips the short path.
local isFirst = style ~= TRACKED
if #KEYS == 1 and isFirst and redis.call('SET', KEYS[1], value, 'NX', 'PX', ttl) then
  return Reply.GRANTED
elseif fenced and count == 1 and isFirst and redis.pcall('SETRANGE', KEYS[1], '0', '') == 0 then
  -- SETRANGE has checked for memory (see Lock.requireMemory), and found the key free or empty.
  -- include shortcut
  local fencingToken = Shortcut.fence(token, value, ttl)
  if fencingToken then
    return fencingToken * Reply.FENCING_UNIT
  end
end

-- include lock clock reply
if not Clock.isTtl(ttl) then
  return redis.error_reply(Clock.INVALID_TTL)
elseif #KEYS > 1 then
  Lock.requireMemory()
end

-- Before 7.2, each tracked read costs as much as all declared keys. A waiter needs every key, so the
-- TTLs of a few tell it enough.
local MAX_TRACKED_READS = 16
local owned, ttls, wait, shared, reads = 0, {}, nil, false, isFirst and count or MAX_TRACKED_READS
for key = 1, count do
  local current = Lock.read(key)
  if Lock.isOwnedBy(current, token) then
    owned = owned + 1
    ttls[key] = Clock.format(math.max(redis.call('PTTL', KEYS[key]), ttl + 0))
  elseif current then
    wait, shared = math.max(wait or 0, reads > 0 and Lock.ttl(key) or 0), shared or Lock.isShared(current)
    reads = reads - 1
  end
end
if wait then
  return Reply.busy(wait, 0, shared)
end

local fencingToken, failure
if fenced then
  -- include fence
  fencingToken, failure = Fence.issue(count, token, owned == count)
  if failure then
    return failure
  end
end
for key = 1, count do
  redis.call('SET', KEYS[key], value, 'PX', ttls[key] or ttl)
end
return Reply.granted(owned > 0, fencingToken)
