-- SPDX-License-Identifier: Apache-2.0
-- Module Share: looks up one holder in a :shared key, a sorted set of owner token -> expiry in ms.
-- Requires: lock
local Share = {}

-- The member that stands in for the holders of a :shared key that was lost. It is not a valid token.
Share.UNKNOWN = 'monolock:unknown-owner'

-- Returns the token's expiry, or nil if it is absent or has expired.
function Share.expiry(key, token, now)
  -- Equivalent to ZSCORE, but is not tracked and needs no further ACL permission.
  local expiry = tonumber(redis.call('ZADD', KEYS[key], 'XX', 'INCR', '0', token) or 0)
  return expiry > now and expiry or nil
end

-- Like expiry, but first checks the lock key: holders count only while it is in shared mode.
function Share.heldUntil(lock, key, token, now)
  return Lock.isShared(Lock.read(lock)) and Share.expiry(key, token, now) or nil
end
