-- SPDX-License-Identifier: Apache-2.0
-- Transfers all keys from their exclusive holder to the next one.
-- KEYS     the lock keys, then their fence keys if fenced
-- arg from      owner token of the current holder
-- arg token     owner token of the next holder
-- arg metadata  text to store with the token
-- arg ttl       TTL in ms
-- arg fenced    '1' to issue a fencing token
-- Returns  a code; see reply.lua
-- include lock clock reply
local from, to, metadata = ARGV[ARG.from], ARGV[ARG.token], ARGV[ARG.metadata]
local ttl, fenced = ARGV[ARG.ttl], ARGV[ARG.fenced] == '1'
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
