-- SPDX-License-Identifier: Apache-2.0
-- Extends a read lock or a permit. Never shortens a TTL.
-- KEYS     the lock keys, then their :shared keys, then their :about keys
-- arg token  owner token
-- arg ttl    TTL in ms
-- Returns  1, or 0 with nothing changed if the token does not hold all keys,
--          or 2 with nothing changed if it does not fit in a batch
-- include lock clock share holders
local token, ttl, count = ARGV[ARG.token], ARGV[ARG.ttl], #KEYS / 3
if not Clock.isTtl(ttl) then
  return redis.error_reply(Clock.INVALID_TTL)
end

local heldUntil, weights, sum, now = {}, {}, 0, Clock.now()
for lock = 1, count do
  heldUntil[lock] = Share.heldUntil(lock, count + lock, token, now)
  if not heldUntil[lock] then
    return 0
  end
  weights[lock] = Share.weight(count + lock, token, now)
  sum = sum + weights[lock]
end
if not Holders.fitInBatch(sum) then
  return Holders.SKIPPED
end
local expiry = Clock.format(now + ttl)
for lock = 1, count do
  local holders, about = count + lock, 2 * count + lock
  -- Even if the token lasts long enough, because a version without weights may have extended it alone.
  if weights[lock] > 1 then
    Holders.setExtras(holders, token, weights[lock], Clock.format(math.max(heldUntil[lock], now + ttl)))
  end
  if heldUntil[lock] < now + ttl then
    redis.call('ZADD', KEYS[holders], expiry, token)
    -- In a batch, only the first holder of a key has to extend it.
    if redis.call('PTTL', KEYS[lock]) < ttl + 0 then
      redis.call('PEXPIREAT', KEYS[lock], expiry)
      redis.call('PEXPIREAT', KEYS[holders], expiry)
      redis.call('PEXPIREAT', KEYS[about], expiry)
    end
  end
end
return 1
