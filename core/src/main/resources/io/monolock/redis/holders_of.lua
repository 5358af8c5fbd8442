-- SPDX-License-Identifier: Apache-2.0
-- Lists the holders of a key in shared mode, the longest remaining TTL first.
-- KEYS     the lock key, its :shared key and its :about key
-- arg maxHolders  the maximum number of holders
-- arg maxBytes    the maximum number of bytes of each holder's metadata
-- Returns  {ms remaining, metadata, ...}; the metadata is 0 for the entry of unknown holders
-- include lock clock share
local LOCK, HOLDERS, ABOUT, NO_METADATA, SMALL_PAGE = 1, 2, 3, 0, 16
local maxHolders, maxBytes, now = tonumber(ARGV[ARG.maxHolders]), tonumber(ARGV[ARG.maxBytes]), Clock.now()

if not Lock.isShared(Lock.read(LOCK)) then
  return {}
end
local reply, future = {}, '(' .. Clock.format(now)
local maxScore, offset, pageSize = '+inf', 0, maxHolders
while #reply < 2 * maxHolders do
  local range = redis.call('ZREVRANGEBYSCORE', KEYS[HOLDERS], maxScore, future, 'WITHSCORES', 'LIMIT', offset, pageSize)
  local hasMore = #range == 2 * pageSize
  offset, pageSize = offset + pageSize, SMALL_PAGE
  for i = 1, math.min(#range, 2 * maxHolders - #reply), 2 do
    local token, expiry = range[i], range[i + 1]
    if Share.isExtra(token) then
      -- All further members with this expiry are extra members too.
      maxScore, offset, hasMore = '(' .. expiry, 0, true
      break
    end
    table.insert(reply, expiry - now)
    table.insert(reply, token == Share.UNKNOWN and NO_METADATA
      or string.sub(redis.call('HGET', KEYS[ABOUT], token) or '', 1, maxBytes))
  end
  if not hasMore then
    break
  end
end
return reply
