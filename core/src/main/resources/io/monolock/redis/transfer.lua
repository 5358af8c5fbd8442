-- SPDX-License-Identifier: Apache-2.0
-- Transfers all keys from their exclusive holder to the next one.
-- KEYS     the lock keys, then their fence keys if fenced
-- ARGV[1]  owner token of the current holder
-- ARGV[2]  owner token of the next holder
-- ARGV[3]  metadata
-- ARGV[4]  TTL in ms
-- ARGV[5]  '1' to issue a fencing token
-- Returns  a code; see reply.lua
-- include lock clock reply
local from, to, metadata, ttl, fenced = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5] == '1'
local count = fenced and #KEYS / 2 or #KEYS

if not Clock.isTtl(ttl) then
  return redis.error_reply(Clock.INVALID_TTL)
elseif not Lock.ownsAll(count, from) then
  return Reply.NOT_HELD
end
local fencingToken, failure
if fenced then
  -- include fence
  fencingToken, failure = Fence.issue(count, to, false)
  if failure then
    return failure
  end
end
for key = 1, count do
  redis.call('SET', KEYS[key], to .. metadata, 'PX', ttl)
end
return Reply.granted(false, fencingToken)
