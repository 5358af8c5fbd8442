-- SPDX-License-Identifier: Apache-2.0
-- Module Holders: changes the holders of a key in shared mode. The lock key, its :shared key and its
-- :about key all expire with the last holder.
-- Requires: lock, clock, share
local Holders = {
  -- Bounds the work of one call. It is no less than the number of holders that one call adds.
  MAX_PRUNED = 128,
  -- Lua limits how many arguments one command can have.
  MAX_MEMBERS = 1000,
  -- How long unknown holders are assumed to stay if the lock key has no TTL, in ms.
  MAX_UNKNOWN = 68719476736,
  -- A batch leaves out the holders that would take it beyond this many members. The sender bounds it
  -- by their weights, but does not know that of a token that has reentered or was attached.
  MAX_WRITTEN = 16384, SKIPPED = 2,
  written = 0,
}

-- Describes one key for the other functions. KEYS must start with count lock keys, their :shared keys
-- and their :about keys. value is that of the lock key, which must be free or in shared mode.
function Holders.of(lock, count, value, now, micros)
  return {
    lock = lock, key = count + lock, about = 2 * count + lock, now = now,
    isFree = not value, value = value or Lock.SHARED_PREFIX .. Clock.format(micros),
  }
end

-- Counts the members of one holder in a batch, and returns whether they fit. The first always do.
function Holders.fitInBatch(members)
  local fits = Holders.written == 0 or Holders.written + members <= Holders.MAX_WRITTEN
  Holders.written = Holders.written + (fits and members or 0)
  return fits
end

-- Returns the token's weight, or nil if it is not a holder.
function Holders.weight(set, token)
  return Holders.expiry(set, token) and Share.weight(set.key, token, set.now)
end

-- Returns the token's expiry, or nil if it is not a holder.
function Holders.expiry(set, token)
  return not set.isFree and Share.expiry(set.key, token, set.now) or nil
end

function Holders.expireAt(set, time)
  local expiry = Clock.format(time)
  redis.call('PEXPIREAT', KEYS[set.key], expiry)
  redis.call('PEXPIREAT', KEYS[set.about], expiry)
  if not set.isFree then
    redis.call('PEXPIREAT', KEYS[set.lock], expiry)
  end
end

-- Returns the expiry of the last holder. If the :shared key was evicted, its holders may rely on the
-- lock until the lock key expires, so a placeholder is stored for them.
function Holders.lastExpiry(set)
  local last = redis.call('ZRANGE', KEYS[set.key], '-1', '-1', 'WITHSCORES')[2]
  if not last then
    last = Clock.format(set.now + 1 + math.min(Lock.ttl(set.lock), Holders.MAX_UNKNOWN))
    redis.call('ZADD', KEYS[set.key], last, Share.UNKNOWN)
    redis.call('PEXPIREAT', KEYS[set.key], last)
  end
  return tonumber(last)
end

-- Returns the ms until enough permits may be free. If they are free now, returns nil and, unless there
-- is no limit, the number in use and a function that returns the ms until the first of those expires.
function Holders.waitForPermit(set, permits, weight)
  if set.isFree or permits == math.huge then
    return nil
  end
  local future = '(' .. Clock.format(set.now)
  local function untilFirstExpiry()
    return redis.call('ZRANGEBYSCORE', KEYS[set.key], future, '+inf', 'WITHSCORES', 'LIMIT', '0', '1')[2] - set.now
  end
  local live = redis.call('ZCOUNT', KEYS[set.key], future, '+inf')
  if live + weight > permits then
    return untilFirstExpiry()
  end
  -- Unknown holders may have all permits.
  local unknownUntil = live == 0 and Holders.lastExpiry(set) or Holders.expiry(set, Share.UNKNOWN) or 0
  return unknownUntil > set.now and unknownUntil - set.now or nil, live, live > 0 and untilFirstExpiry
end

-- Prepares a free key for its first holder by deleting what earlier holders left behind. Returns an
-- error reply if an auxiliary key contains application data instead.
function Holders.clear(set)
  for _, key in ipairs(set.isFree and {set.key, set.about} or {}) do
    local ttl = redis.call('PTTL', KEYS[key])
    if ttl ~= Lock.MISSING then
      local isOurs = ttl ~= Lock.NO_TTL
      local entries = not isOurs and {}
          or key == set.about and redis.call('HGETALL', KEYS[key])
          or redis.call('ZRANGE', KEYS[key], 0, Holders.MAX_PRUNED, 'WITHSCORES')
      for i = 1, #entries, 2 do
        isOurs = isOurs and #entries[i] == Lock.TOKEN_LENGTH
      end
      if not isOurs then
        return redis.error_reply('WRONGTYPE an auxiliary key contains application data: ' .. KEYS[key])
      end
      redis.call('DEL', KEYS[key])
    end
  end
end

function Holders.delete(set, members)
  for first = 1, #members, Holders.MAX_MEMBERS do
    local last = math.min(#members, first + Holders.MAX_MEMBERS - 1)
    redis.call('ZREM', KEYS[set.key], unpack(members, first, last))
    redis.call('HDEL', KEYS[set.about], unpack(members, first, last))
  end
end

-- Gives the extra members of a holder the expiry that its token has.
function Holders.setExtras(key, token, weight, expiry)
  for first = 2, weight, Holders.MAX_MEMBERS do
    local hash, scores = redis.sha1hex(token), {}
    for index = first, math.min(weight, first + Holders.MAX_MEMBERS - 1) do
      scores[#scores + 1] = expiry
      scores[#scores + 1] = string.format(Share.EXTRA_FORMAT, hash, index)
    end
    redis.call('ZADD', KEYS[key], unpack(scores))
  end
end

function Holders.removeExtras(key, token, weight)
  for first = 2, weight, Holders.MAX_MEMBERS do
    local hash, members = redis.sha1hex(token), {}
    for index = first, math.min(weight, first + Holders.MAX_MEMBERS - 1) do
      members[#members + 1] = string.format(Share.EXTRA_FORMAT, hash, index)
    end
    redis.call('ZREM', KEYS[key], unpack(members))
  end
end

-- Adds or extends holders, each {token, metadata, ttl, weight}, and prunes expired ones.
function Holders.add(set, holders)
  local last, scores, metadata = set.isFree and 0 or Holders.lastExpiry(set), {}, {}
  for i, holder in ipairs(holders) do
    last = math.max(last, set.now + holder.ttl)
    scores[2 * i - 1], scores[2 * i] = Clock.format(set.now + holder.ttl), holder.token
    metadata[2 * i - 1], metadata[2 * i] = holder.token, holder.metadata
  end
  if set.isFree then
    -- Fails for an ACL user without ZADD before there is a lock that it could not release.
    Share.expiry(set.key, Share.UNKNOWN, set.now)
    redis.call('SET', KEYS[set.lock], set.value, 'PXAT', Clock.format(last))
  end
  redis.call('ZADD', KEYS[set.key], 'GT', unpack(scores))
  local maxPruned = Holders.MAX_PRUNED
  for _, holder in ipairs(holders) do
    if holder.weight > 1 then
      Holders.setExtras(set.key, holder.token, holder.weight, Clock.format(Share.expiry(set.key, holder.token, 0)))
      maxPruned = maxPruned + holder.weight
    end
  end
  -- Empty metadata is stored too: a migrating slot accepts a script only if all its keys exist.
  redis.call('HSET', KEYS[set.about], unpack(metadata))
  Holders.expireAt(set, last)
  if not set.isFree then
    Holders.delete(set, redis.call('ZRANGEBYSCORE', KEYS[set.key], '-inf', set.now, 'LIMIT', '0', maxPruned))
  end
end

-- Makes a holder expire after the given ms, which may be earlier or later than before.
function Holders.keep(set, token, weight, millis)
  local expiry = Clock.format(set.now + millis)
  Holders.setExtras(set.key, token, weight, expiry)
  redis.call('ZADD', KEYS[set.key], expiry, token)
  Holders.expireAt(set, Holders.lastExpiry(set))
end

-- Removes holders, given as a table of token -> weight, and frees the key if none remains.
function Holders.remove(set, leaving)
  local members, last = {}, 0
  for token, weight in pairs(leaving) do
    Holders.removeExtras(set.key, token, weight)
    members[#members + 1] = token
  end
  -- The read comes first, because a migrating slot rejects access to a key once it is empty.
  local longest = redis.call('ZRANGE', KEYS[set.key], -1 - #members, '-1', 'WITHSCORES')
  for i = 1, #longest, 2 do
    last = leaving[longest[i]] and last or tonumber(longest[i + 1])
  end
  if last <= set.now then
    set.isFree = true
    redis.call('DEL', KEYS[set.lock], KEYS[set.key], KEYS[set.about])
    return
  end
  Holders.delete(set, members)
  -- A change of the lock key wakes waiting writers, so it is avoided where possible.
  if last < tonumber(longest[#longest]) then
    Holders.expireAt(set, last)
  end
end
