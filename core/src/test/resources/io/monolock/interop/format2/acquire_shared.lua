-- KEYS lock keys, then a holder key for each, then a metadata key for each, then a queue key for each, then a fence key when fenced (one lock key then); ARGV token, metadata, ttl in ms, 1 when fenced, 2 to look only, permits or 0 for any number, and for a waiter us it has waited, 1 to keep its place or 2 to take one
-- Joins the holders that share all lock keys, or joins none, in the order of arrival
-- Answers 2n when granted, 2n + 1 when re-entered, n being the fencing number, or else 1, or 2 when others wait; less than 0 when busy, see queue.lua
-- include clock queue
local token, ttl, fenced, looks, permits = ARGV[1], ARGV[3], ARGV[4] == '1', ARGV[5] == '2', tonumber(ARGV[6])
local place, kind = ARGV[8] or '0', permits == 0 and 's' or 'p'
local n = fenced and 1 or #KEYS / 4
if not string.find(ttl, '^[1-9]%d*$') or #ttl > 15 then
  return redis.error_reply('ERR ttl must be a whole number of milliseconds above 0, of at most 15 digits')
end
-- changes nothing, but is refused by a replica and for lack of memory
redis.call('SETRANGE', KEYS[1], 0, '')

-- GETEX reads without being tracked
local ours, ends, values, lasts = 0, {}, {}, {}
for i = 1, n do
  local value = redis.call('GETEX', KEYS[i])
  local last = value and string.sub(value, 1, 16) == SHARED and share(n + i, token) or 0
  values[i], lasts[i], ends[i] = value, last, math.max(last, now + ttl)
  if last > 0 then
    ours = ours + 1
  elseif value and string.sub(value, 1, 22) == token then
    return redis.error_reply('MODE the token has the key for itself already: ' .. KEYS[i])
  end
end
local shared = false
for i = 1, n do
  local h, value = n + i, values[i]
  local isShared = value and string.sub(value, 1, 16) == SHARED
  values[i] = isShared and value
  if lasts[i] == 0 then
    shared = shared or isShared
    local first = isFirst(3 * n + i, token, kind, tonumber(ARGV[7] or 0), place)
    -- what is read here is tracked: the first waiter is notified when a holder leaves, those behind only of the queue
    if first or place == '0' then
      if value and not isShared then
        local pttl = redis.call('PTTL', KEYS[i])
        wait(pttl == -1 and FOREVER or pttl)
      elseif isShared and permits > 0 and redis.call('ZCOUNT', KEYS[h], '(' .. now, '+inf') >= permits then
        local first = redis.call('ZRANGEBYSCORE', KEYS[h], '(' .. now, '+inf', 'WITHSCORES', 'LIMIT', 0, 1)
        wait(first[2] - now)
      elseif looks then
        -- another client may take it before the waiter does
        redis.call('PTTL', KEYS[i])
      end
    end
  end
end
if remaining then
  settleLines(token, kind, place ~= '0')
  return busy(shared)
elseif looks then
  return 2
end

for i = 1, n do
  for _, k in ipairs(values[i] and {} or {n + i, 2 * n + i}) do
    local pttl = redis.call('PTTL', KEYS[k])
    if pttl == -1 then
      -- holders and their metadata always have a time to live
      return redis.error_reply('WRONGTYPE other data where holders are kept: ' .. KEYS[k])
    elseif pttl >= 0 and k <= 2 * n then
      -- this fails if it is another lock, as does the next one
      share(k, token)
    elseif pttl >= 0 then
      redis.call('HDEL', KEYS[k], token)
    end
  end
end

local number = awaited
if fenced then
  -- include fence
  -- all that share at one time have one number, above that of any holder before them
  number = issue(4 * n + 1, values[1] or SHARED .. string.format('%.0f', micros), true, micros)
  if type(number) == 'table' then
    return number
  end
end
for i = 1, n do
  local h, a = n + i, 2 * n + i
  local last = string.format('%.0f', ends[i])
  if not values[i] then
    -- what is left of holders that shared it at another time counts no more
    redis.call('DEL', KEYS[h], KEYS[a])
    -- changes nothing, but is refused to a user who may not add a holder: without the lock key, holders would stay for ever
    redis.call('ZADD', KEYS[h], 'XX', last, token)
    redis.call('SET', KEYS[i], SHARED .. string.format('%.0f', micros), 'PXAT', last)
  end
  redis.call('ZADD', KEYS[h], last, token)
  local longest = values[i] and now + redis.call('PTTL', KEYS[i]) or 0
  if longest > ends[i] then
    last = string.format('%.0f', longest)
  elseif values[i] then
    redis.call('PEXPIREAT', KEYS[i], last)
  end
  -- always: either may have been evicted, and be a new key without a time to live
  redis.call('PEXPIREAT', KEYS[h], last)
  -- also without metadata: while a slot moves, a cluster takes several keys only if it has them all
  redis.call('HSET', KEYS[a], token, ARGV[2])
  redis.call('PEXPIREAT', KEYS[a], last)
  if ours > 0 then
    -- what it got in another way while it waited may still have its place
    local q = 3 * n + i
    redis.call('HDEL', KEYS[q], token)
  end
end
settleLines(token, kind)
return 2 * number + (ours > 0 and 1 or 0)
