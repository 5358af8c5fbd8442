-- SPDX-License-Identifier: Apache-2.0
-- Module Overflow: the tail of a long queue, in a sorted set. Each waiter has two members:
--   '<kind>:<token>'  its arrival time in microseconds
--   'e:<token>'       the expiry of its entry in ms
-- Each prefix has its own band of scores, so a range query returns one kind in FIFO order. The four
-- bands fill the range in which a score is an exact integer.
-- Requires: lock, clock
local Overflow = {EXPIRY = 'e', BAND_WIDTH = 4503599627370496, MAX_PRUNED = 32, BANDS = {x = -2, p = -1, s = 0, e = 1}}

function Overflow.score(band, time)
  return Clock.format(Overflow.BANDS[band] * Overflow.BAND_WIDTH + time)
end

function Overflow.decode(member, score)
  local band, token = string.match(member, '^(.):(.*)$')
  return token, score - Overflow.BANDS[band] * Overflow.BAND_WIDTH
end

-- False if the key contains application data or the ACL user may not read it.
function Overflow.isUsable(key)
  local reply = redis.pcall('ZRANGE', KEYS[key], 0, 0)
  local token = reply[1] and string.match(reply[1], '^[xps]:(.*)$') or ''
  return not reply.err and (#reply == 0 or #token == Lock.TOKEN_LENGTH)
end

-- Returns the time that a band has for the token, or false.
function Overflow.get(key, band, token)
  local member = band .. ':' .. token
  local score = redis.call('ZADD', KEYS[key], 'XX', 'INCR', '0', member)
  return score and select(2, Overflow.decode(member, score))
end

function Overflow.put(key, entry)
  redis.call('ZADD', KEYS[key],
    Overflow.score(entry.kind, entry.arrival), entry.kind .. ':' .. entry.token,
    Overflow.score(Overflow.EXPIRY, entry.expiry), Overflow.EXPIRY .. ':' .. entry.token)
end

function Overflow.remove(key, entry)
  redis.call('ZREM', KEYS[key], entry.kind .. ':' .. entry.token, Overflow.EXPIRY .. ':' .. entry.token)
end

-- Removes some expired entries. Returns the earliest expiry of those that remain, or nil.
function Overflow.prune(key, now)
  for _ = 1, Overflow.MAX_PRUNED do
    local first = redis.call('ZRANGE', KEYS[key], Overflow.score(Overflow.EXPIRY, 0), '+inf',
      'BYSCORE', 'LIMIT', '0', '1', 'WITHSCORES')
    if not first[1] then
      return nil
    end
    local token, expiry = Overflow.decode(first[1], first[2])
    if expiry > now then
      return expiry
    end
    redis.call('ZREM', KEYS[key], 'x:' .. token, 'p:' .. token, 's:' .. token, first[1])
  end
  return now
end

function Overflow.toEntry(kind, range)
  if range[1] then
    local token, arrival = Overflow.decode(range[1], range[2])
    return {token = token, kind = kind, arrival = arrival}
  end
end

-- Returns the oldest entry of a kind, without its expiry, or nil.
function Overflow.first(key, kind)
  local min, max = Overflow.score(kind, 0), Overflow.score(kind, Overflow.BAND_WIDTH - 1)
  return Overflow.toEntry(kind,
    redis.call('ZRANGE', KEYS[key], min, max, 'BYSCORE', 'LIMIT', '0', '1', 'WITHSCORES'))
end

-- Returns the nth entry of a kind before an arrival time, counting back, without its expiry; or nil.
function Overflow.before(key, kind, arrival, nth)
  local min, max = Overflow.score(kind, 0), Overflow.score(kind, arrival - 1)
  return Overflow.toEntry(kind,
    redis.call('ZRANGE', KEYS[key], max, min, 'BYSCORE', 'REV', 'LIMIT', nth - 1, '1', 'WITHSCORES'))
end

-- Returns 0 for an ACL user without ZCOUNT, which only semaphores require.
function Overflow.countBefore(key, kind, arrival)
  return tonumber(redis.pcall('ZCOUNT', KEYS[key], Overflow.score(kind, 0), Overflow.score(kind, arrival - 1))) or 0
end
