-- SPDX-License-Identifier: Apache-2.0
-- Module Shortcut: the short path for one key that nobody waits for. The general path spends most of
-- such a call on building its functions and tables, so this module uses only the constants of the other
-- modules. It handles the ordinary states with the same reply and effect, as ShortPathTest checks, and
-- leaves all others unchanged for the general path.
local Shortcut = {
  -- Indexes in KEYS, in shared mode and for a fenced lock.
  LOCK = 1, HOLDERS = 2, ABOUT = 3, QUEUE = 4, FENCE = 2,
  KEYS_WITHOUT_TICKET = 5, KEYS_WITH_TICKET = 6,
}

-- Whether the call (see request.lua) is a first attempt on one key, without fencing or queued waiters.
function Shortcut.isUncontended()
  local entry, style = ARGV[ARG.entry], ARGV[ARG.style]
  return #KEYS == (entry == '0' and Shortcut.KEYS_WITHOUT_TICKET or entry == '2' and Shortcut.KEYS_WITH_TICKET)
      and ARGV[ARG.fenced] ~= '1' and style ~= '1' and style ~= '2' and not ARGV[ARG.from]
      and #redis.call('HGETALL', KEYS[Shortcut.QUEUE]) == 0
end

-- Starts what Holders.add does for a new holder. Returns its expiry and, unless the key was free, that of
-- the last holder. Returns nil unless the key is free without leftovers, or has room and no expired holder.
function Shortcut.insert(token, ttl, permits, weight)
  -- For SETRANGE, see Lock.requireMemory.
  if #ttl > Clock.MAX_TTL_DIGITS or not string.find(ttl, Clock.TTL_PATTERN)
      or type(redis.pcall('SETRANGE', KEYS[Shortcut.LOCK], '0', '')) ~= 'number' then
    return nil
  end
  local value, time = redis.call('GETEX', KEYS[Shortcut.LOCK]), redis.call('TIME')
  local now = time[1] * 1000 + math.floor(time[2] / 1000)
  local expiry = string.format(Clock.INTEGER, now + ttl)
  if not value then
    if redis.call('PTTL', KEYS[Shortcut.HOLDERS]) ~= Lock.MISSING
        or redis.call('PTTL', KEYS[Shortcut.ABOUT]) ~= Lock.MISSING then
      return nil
    end
    -- Fails for an ACL user without ZADD before there is a lock that it could not release.
    redis.call('ZADD', KEYS[Shortcut.HOLDERS], 'XX', '0', token)
    redis.call('SET', KEYS[Shortcut.LOCK], string.format('%s%s%06d', Lock.SHARED_PREFIX, time[1], time[2]), 'PXAT', expiry)
    redis.call('ZADD', KEYS[Shortcut.HOLDERS], expiry, token)
    return expiry
  end

  local last = string.sub(value, 1, #Lock.SHARED_PREFIX) == Lock.SHARED_PREFIX
      and redis.call('ZRANGE', KEYS[Shortcut.HOLDERS], '-1', '-1', 'WITHSCORES')[2]
  if not last or redis.call('ZRANGEBYSCORE', KEYS[Shortcut.HOLDERS], '-inf', now, 'LIMIT', '0', '1')[1] then
    return nil
  end
  local hasRoom = permits == '0'
      or redis.call('ZCOUNT', KEYS[Shortcut.HOLDERS], '-inf', '+inf') + weight <= permits + 0
      and not redis.call('ZADD', KEYS[Shortcut.HOLDERS], 'XX', 'INCR', '0', Share.UNKNOWN)
  if hasRoom and redis.call('ZADD', KEYS[Shortcut.HOLDERS], 'NX', expiry, token) == 1 then
    return expiry, last + 0 > now + ttl and string.format(Clock.INTEGER, last) or expiry
  end
end

-- Completes Shortcut.insert with its results. Extra members must be written in between: a key whose
-- expiry has already passed is deleted here, and a later write would create it again without a TTL.
function Shortcut.complete(token, metadata, expiry, last)
  redis.call('HSET', KEYS[Shortcut.ABOUT], token, metadata)
  redis.call('PEXPIREAT', KEYS[Shortcut.HOLDERS], last or expiry)
  redis.call('PEXPIREAT', KEYS[Shortcut.ABOUT], last or expiry)
  if last then
    redis.call('PEXPIREAT', KEYS[Shortcut.LOCK], last)
  end
  return {Reply.GRANTED}
end

-- Does what Holders.remove does for one token. Returns false unless that is a holder of weight 1.
function Shortcut.remove(token)
  local value = redis.pcall('GETEX', KEYS[Shortcut.LOCK])
  if type(value) ~= 'string' or string.sub(value, 1, #Lock.SHARED_PREFIX) ~= Lock.SHARED_PREFIX then
    return false
  end
  local time, longest = redis.call('TIME'), redis.call('ZRANGE', KEYS[Shortcut.HOLDERS], '-2', '-1', 'WITHSCORES')
  local now, isLast = time[1] * 1000 + math.floor(time[2] / 1000), longest[#longest - 1] == token
  local expiry = isLast and longest[#longest] or redis.call('ZADD', KEYS[Shortcut.HOLDERS], 'XX', 'INCR', '0', token)
  expiry = (expiry or 0) + 0
  -- The only member cannot have extra members.
  local extra = #longest > 2 and string.format(Share.EXTRA_FORMAT, redis.sha1hex(token), 2)
  if expiry <= now or extra and redis.call('ZADD', KEYS[Shortcut.HOLDERS], 'XX', 'INCR', '0', extra) then
    return false
  end

  local last = (longest[isLast and #longest - 2 or #longest] or 0) + 0
  if last <= now then
    redis.call('DEL', KEYS[Shortcut.LOCK], KEYS[Shortcut.HOLDERS], KEYS[Shortcut.ABOUT])
    return true
  end
  redis.call('ZREM', KEYS[Shortcut.HOLDERS], token)
  redis.call('HDEL', KEYS[Shortcut.ABOUT], token)
  if last < expiry then
    last = string.format(Clock.INTEGER, last)
    redis.call('PEXPIREAT', KEYS[Shortcut.HOLDERS], last)
    redis.call('PEXPIREAT', KEYS[Shortcut.ABOUT], last)
    redis.call('PEXPIREAT', KEYS[Shortcut.LOCK], last)
  end
  return true
end

-- Takes a free key exclusively, and returns the fencing token that Fence.issue would. Returns nil if the
-- key is taken or no token can be issued. The caller has checked for memory.
function Shortcut.fence(token, value, ttl)
  local fence = redis.pcall('GETEX', KEYS[Shortcut.FENCE]) or '0 '
  local last = type(fence) == 'string' and string.match(fence, Fence.FORMAT)
  if not last or #ttl > Clock.MAX_TTL_DIGITS or not string.find(ttl, Clock.TTL_PATTERN) then
    return nil
  end
  local time = redis.call('TIME')
  local issued = math.max(last + 1, time[1] * 1000000 + time[2])
  if issued < Fence.LIMIT and redis.call('SET', KEYS[Shortcut.LOCK], value, 'NX', 'PX', ttl) then
    redis.call('SET', KEYS[Shortcut.FENCE], string.format(Clock.INTEGER, issued) .. ' ' .. token, 'PX', Fence.TTL)
    return issued
  end
end
