-- SPDX-License-Identifier: Apache-2.0
-- Module Share: looks up one holder in a :shared key, a sorted set of owner token -> expiry in ms.
--
-- Every member counts as one permit, in all versions. A holder of weight n therefore has extra members
-- with the same expiry, numbered from 2 to n: '#', 17 hex digits of the token's SHA-1, and the number as
-- 4 hex digits. They sort before all tokens, and are as long as one, which other versions insist on.
-- Requires: lock
local Share = {
  -- The member that stands in for the holders of a :shared key that was lost. It is not a valid token.
  UNKNOWN = 'monolock:unknown-owner',
  -- The first character of an extra member, and its format for the SHA-1 and the number.
  EXTRA = '#', EXTRA_FORMAT = '#%.17s%04x',
}

-- Returns the token's expiry, or nil if it is absent or has expired.
function Share.expiry(key, token, now)
  -- Equivalent to ZSCORE, but is not tracked and needs no further ACL permission.
  local expiry = (redis.call('ZADD', KEYS[key], 'XX', 'INCR', '0', token) or 0) + 0
  return expiry > now and expiry or nil
end

function Share.isExtra(member)
  return string.sub(member, 1, 1) == Share.EXTRA
end

-- Returns the weight of a holder, by a binary search for its last extra member. least is a known minimum.
function Share.weight(key, token, now, least)
  local hash, present, absent = redis.sha1hex(token), least or 1, 2 * (least or 1)
  while Share.expiry(key, string.format(Share.EXTRA_FORMAT, hash, absent), now) do
    present, absent = absent, 2 * absent
  end
  while absent - present > 1 do
    local middle = math.floor((present + absent) / 2)
    if Share.expiry(key, string.format(Share.EXTRA_FORMAT, hash, middle), now) then
      present = middle
    else
      absent = middle
    end
  end
  return present
end

-- Like expiry, but first checks the lock key: holders count only while it is in shared mode.
function Share.heldUntil(lock, key, token, now)
  return Lock.isShared(Lock.read(lock)) and Share.expiry(key, token, now) or nil
end
