-- KEYS lock keys, then a holder key for each, then a queue key for each, then a fence key for each when fenced; ARGV token, metadata, ttl in ms, 1 when fenced, 2 to look only, 1 as there is one permit, and for a waiter us it has waited, 1 to keep its place or 2 to take one
-- Takes all lock keys or none, in the order of arrival
-- Answers 2n when granted, 2n + 1 when re-entered, n being the fencing number, or else 1, or 2 when others wait; less than 0 when busy, see queue.lua
local token, ttl, fenced, looks, place = ARGV[1], ARGV[3], ARGV[4] == '1', ARGV[5] == '2', ARGV[8] or '0'
local n = fenced and #KEYS / 4 or #KEYS / 3
if not string.find(ttl, '^[1-9]%d*$') or #ttl > 15 then
  return redis.error_reply('ERR ttl must be a whole number of milliseconds above 0, of at most 15 digits')
end
-- mostly the key is free and has no queue
if #KEYS == 3 and place == '0' and not looks and #redis.call('HGETALL', KEYS[3]) == 0
    and redis.call('SET', KEYS[1], token .. ARGV[2], 'NX', 'PX', ttl) then
  return 2
end
-- include clock queue
-- changes nothing, but is refused by a replica and for lack of memory
redis.call('SETRANGE', KEYS[1], 0, '')

-- GETEX reads without being tracked
local ours, values, shared = 0, {}, false
for i = 1, n do
  local value = redis.call('GETEX', KEYS[i])
  values[i] = value
  if value and string.sub(value, 1, 22) == token then
    ours = ours + 1
  elseif value and string.sub(value, 1, 16) == SHARED then
    shared = true
    if share(n + i, token) > 0 then
      return redis.error_reply('MODE the token shares the key already: ' .. KEYS[i])
    end
  end
end
local px = {}
for i = 1, n do
  local value = values[i]
  px[i] = ttl
  if value and string.sub(value, 1, 22) == token then
    px[i] = math.max(redis.call('PTTL', KEYS[i]), tonumber(ttl))
  else
    local first = isFirst(2 * n + i, token, 'x', tonumber(ARGV[7] or 0), place)
    -- PTTL is tracked: the first waiter is notified when the key becomes free, those behind only of the queue
    if (value or looks) and (first or place == '0') then
      local pttl = redis.call('PTTL', KEYS[i])
      if value then
        wait(pttl == -1 and FOREVER or pttl)
      end
    end
  end
end
if remaining then
  settleLines(token, 'x', place ~= '0')
  return busy(shared)
elseif looks then
  return 2
end

local number = awaited
if fenced then
  -- include fence
  number = issue(3 * n + 1, token, ours == n, micros)
  if type(number) == 'table' then
    return number
  end
end
for i = 1, n do
  redis.call('SET', KEYS[i], token .. ARGV[2], 'PX', string.format('%.0f', px[i]))
  if ours > 0 then
    -- what it got in another way while it waited may still have its place
    local q = 2 * n + i
    redis.call('HDEL', KEYS[q], token)
  end
end
settleLines(token, 'x')
return 2 * number + (ours > 0 and 1 or 0)
