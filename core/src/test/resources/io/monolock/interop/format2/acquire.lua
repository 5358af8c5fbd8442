-- KEYS lock keys, then a fence key for each when fenced; ARGV token, metadata, ttl in ms, 1 when fenced, 1 when it is a waiter's attempt or 2 to look only
-- Takes all lock keys or none
-- Answers 2n when granted, 2n + 1 when re-entered, n being the fencing number or 1; -1 - the longest foreign pttl when busy, that of 2^36 - 1 when for ever, and 2^46 less when holders share a key
local token, value, ttl, fenced, how = ARGV[1], ARGV[1] .. ARGV[2], ARGV[3], ARGV[4] == '1', ARGV[5] or '0'
local locks = fenced and #KEYS / 2 or #KEYS

-- a write comes first: a replica refuses it instead of answering from old data, and only a first write is refused for lack of memory
-- but a waiter mostly finds the key held, and a read answers that faster than a write that is refused
if locks > 1 or fenced then
  if not string.find(ttl, '^[1-9]%d*$') then
    return redis.error_reply('ERR ttl must be a whole number of milliseconds above 0')
  end
  -- changes nothing
  redis.call('SETRANGE', KEYS[1], 0, '')
elseif how == '0' and redis.call('SET', KEYS[1], value, 'NX', 'PX', ttl) then
  return 2
end

-- GETEX reads without being tracked, and is refused by a replica, too; PTTL is tracked, so that a waiter is notified of the keys it waits for
local ours, px, busy, shared = 0, {}, nil, 0
for i = 1, locks do
  local held = redis.call('GETEX', KEYS[i])
  -- who only looks may find that another one has taken a free key meanwhile
  local pttl = (held or how == '2') and redis.call('PTTL', KEYS[i])
  if held and string.sub(held, 1, 22) ~= token then
    busy = math.max(busy or 0, pttl == -1 and 2 ^ 36 - 1 or math.min(pttl, 2 ^ 36 - 2))
    shared = string.sub(held, 1, 16) == 'monolock:shared:' and 2 ^ 46 or shared
  elseif held then
    ours = ours + 1
  end
  px[i] = held and pttl > tonumber(ttl) and pttl or ttl
end
if busy then
  return -1 - busy - shared
elseif how == '2' then
  return 2
end

local number = 1
if fenced then
  -- include fence
  number = issue(locks + 1, token, ours == locks)
  if type(number) == 'table' then
    return number
  end
end
for i = 1, locks do
  redis.call('SET', KEYS[i], value, 'PX', px[i])
end
return 2 * number + (ours > 0 and 1 or 0)
