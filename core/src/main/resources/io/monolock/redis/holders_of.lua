-- SPDX-License-Identifier: Apache-2.0
-- Lists the holders of a key in shared mode, the longest remaining TTL first.
-- KEYS     the lock key, its :shared key and its :about key
-- arg maxHolders  the maximum number of holders
-- arg maxBytes    the maximum number of bytes of each holder's metadata
-- Returns  {ms remaining, metadata, ...}; the metadata is 0 for the entry of unknown holders
-- include lock clock share
local LOCK, HOLDERS, ABOUT, NO_METADATA = 1, 2, 3, 0
local maxHolders, maxBytes, now = ARGV[ARG.maxHolders], tonumber(ARGV[ARG.maxBytes]), Clock.now()

if not Lock.isShared(Lock.read(LOCK)) then
  return {}
end
local reply, future = {}, '(' .. Clock.format(now)
local range = redis.call('ZREVRANGEBYSCORE', KEYS[HOLDERS], '+inf', future, 'WITHSCORES', 'LIMIT', 0, maxHolders)
for i = 1, #range, 2 do
  local token, expiry = range[i], range[i + 1]
  table.insert(reply, expiry - now)
  table.insert(reply, token == Share.UNKNOWN and NO_METADATA
    or string.sub(redis.call('HGET', KEYS[ABOUT], token) or '', 1, maxBytes))
end
return reply
