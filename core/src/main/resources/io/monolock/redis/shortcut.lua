-- SPDX-License-Identifier: Apache-2.0
-- Module Shortcut: the short path for one key that nobody waits for. The general path spends most of
-- such a call on building its functions and tables, so this module uses only the constants of the other
-- modules. In ordinary states it has the same reply and effect, as ShortPathTest checks. In any other
-- state it writes nothing.
-- Requires, anywhere in the script: lock, clock, share, fence
local Shortcut = {
  -- Indexes in KEYS, in shared mode and for a fenced lock.
  LOCK = 1, HOLDERS = 2, ABOUT = 3, QUEUE = 4, FENCE = 2,
  KEYS_WITHOUT_TICKET = 5, KEYS_WITH_TICKET = 6,
}

-- Whether the call (see request.lua) is a first attempt on one key, without fencing or queued waiters.
function Shortcut.isUncontended()
  local entry, style = ARGV[ARG.entry], ARGV[ARG.style]
  return #KEYS == (entry == '0' and Shortcut.KEYS_WITHOUT_TICKET or entry == '2' and Shortcut.KEYS_WITH_TICKET)
      and ARGV[ARG.fenced] ~= '1' and style ~= '1' and not ARGV[ARG.from]
      and #redis.call('HGETALL', KEYS[Shortcut.QUEUE]) == 0
end

-- Admits a new holder to a free key without leftovers, or to a key in shared mode that has room. Returns
--   true             if it has added the holder
--   false, a table   if Holders.add must do that, because of its weight or to prune expired holders; the
--                    table has the arguments for Holders.of
--   false            if it leaves the decision to the general path
function Shortcut.add(token, metadata, ttl, permits, weight)
  -- For SETRANGE, see Lock.requireMemory.
  if #ttl > Clock.MAX_TTL_DIGITS or not string.find(ttl, Clock.TTL_PATTERN)
      or type(redis.pcall('SETRANGE', KEYS[Shortcut.LOCK], '0', '')) ~= 'number' then
    return false
  end
  local value, time = redis.call('GETEX', KEYS[Shortcut.LOCK]), redis.call('TIME')
  local now, lastExpiry = time[1] * 1000 + math.floor(time[2] / 1000), nil
  if value then
    lastExpiry = string.sub(value, 1, #Lock.SHARED_PREFIX) == Lock.SHARED_PREFIX
        and redis.call('ZRANGE', KEYS[Shortcut.HOLDERS], '-1', '-1', 'WITHSCORES')[2]
    if not lastExpiry or redis.call('ZADD', KEYS[Shortcut.HOLDERS], 'XX', 'INCR', '0', token) then
      return false
    elseif permits ~= '0' then
      local live = redis.call('ZCOUNT', KEYS[Shortcut.HOLDERS], '(' .. string.format(Clock.INTEGER, now), '+inf')
      if live + weight > permits + 0 or redis.call('ZADD', KEYS[Shortcut.HOLDERS], 'XX', 'INCR', '0', Share.UNKNOWN) then
        return false
      end
    end
  elseif redis.call('PTTL', KEYS[Shortcut.HOLDERS]) ~= Lock.MISSING
      or redis.call('PTTL', KEYS[Shortcut.ABOUT]) ~= Lock.MISSING then
    return false
  end
  if weight > 1 or value and redis.call('ZRANGEBYSCORE', KEYS[Shortcut.HOLDERS], '-inf', now, 'LIMIT', '0', '1')[1] then
    return false, {value = value, now = now, micros = time[1] * 1000000 + time[2]}
  end

  local expiry = string.format(Clock.INTEGER, now + ttl)
  if not value then
    -- Fails for an ACL user without ZADD before there is a lock that it could not release.
    redis.call('ZADD', KEYS[Shortcut.HOLDERS], 'XX', '0', token)
    redis.call('SET', KEYS[Shortcut.LOCK], string.format('%s%s%06d', Lock.SHARED_PREFIX, time[1], time[2]), 'PXAT', expiry)
  end
  redis.call('ZADD', KEYS[Shortcut.HOLDERS], expiry, token)
  redis.call('HSET', KEYS[Shortcut.ABOUT], token, metadata)
  if value and lastExpiry + 0 > now + ttl then
    expiry = string.format(Clock.INTEGER, lastExpiry)
  end
  redis.call('PEXPIREAT', KEYS[Shortcut.HOLDERS], expiry)
  redis.call('PEXPIREAT', KEYS[Shortcut.ABOUT], expiry)
  if value then
    redis.call('PEXPIREAT', KEYS[Shortcut.LOCK], expiry)
  end
  return true
end

-- Releases one holder. Returns
--   true             if it has removed the holder
--   false, the time  if Holders.remove must do that, because the holder has a weight of at least 2
--   false            if it leaves the decision to the general path
function Shortcut.remove(token)
  local value = redis.pcall('GETEX', KEYS[Shortcut.LOCK])
  if type(value) ~= 'string' or string.sub(value, 1, #Lock.SHARED_PREFIX) ~= Lock.SHARED_PREFIX then
    return false
  end
  local time, lastTwo = redis.call('TIME'), redis.call('ZRANGE', KEYS[Shortcut.HOLDERS], '-2', '-1', 'WITHSCORES')
  local now, size = time[1] * 1000 + math.floor(time[2] / 1000), #lastTwo
  local expiry, othersExpiry
  if lastTwo[size - 1] == token then
    expiry, othersExpiry = lastTwo[size], lastTwo[size - 2]
  else
    expiry, othersExpiry = redis.call('ZADD', KEYS[Shortcut.HOLDERS], 'XX', 'INCR', '0', token), lastTwo[size]
  end
  if not expiry or expiry + 0 <= now then
    return false
  elseif othersExpiry then
    local extra = string.format(Share.EXTRA_FORMAT, redis.sha1hex(token), 2)
    if (redis.call('ZADD', KEYS[Shortcut.HOLDERS], 'XX', 'INCR', '0', extra) or 0) + 0 > now then
      return false, now
    end
  end

  if not othersExpiry or othersExpiry + 0 <= now then
    redis.call('DEL', KEYS[Shortcut.LOCK], KEYS[Shortcut.HOLDERS], KEYS[Shortcut.ABOUT])
    return true
  end
  redis.call('ZREM', KEYS[Shortcut.HOLDERS], token)
  redis.call('HDEL', KEYS[Shortcut.ABOUT], token)
  if othersExpiry + 0 < expiry + 0 then
    expiry = string.format(Clock.INTEGER, othersExpiry)
    redis.call('PEXPIREAT', KEYS[Shortcut.HOLDERS], expiry)
    redis.call('PEXPIREAT', KEYS[Shortcut.ABOUT], expiry)
    redis.call('PEXPIREAT', KEYS[Shortcut.LOCK], expiry)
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
