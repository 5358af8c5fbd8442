-- KEYS lock keys, then a holder key for each, then a metadata key for each, then a queue key for each; ARGV holder's token, next token, its metadata, ttl in ms, 0 as it is not fenced, permits, and for a waiter us it has waited, and 1 or 2 as when it acquires
-- Hands the holder's permit of each key to the next one if that came before all other waiters, and else gives it back and gives the next one a place; also if others were given more permits than the next one knows of
-- Answers 2, or 4 when others wait; less than 0 when given back only, see queue.lua; 0 with nothing changed unless the holder has a permit of each
-- include clock holders queue
local from, to, ttl, place, n = ARGV[1], ARGV[2], ARGV[4], ARGV[8] == '2' and '3' or ARGV[8] or '0', #KEYS / 4
if not string.find(ttl, '^[1-9]%d*$') or #ttl > 15 then
  return redis.error_reply('ERR ttl must be a whole number of milliseconds above 0, of at most 15 digits')
end

for i = 1, n do
  if not held(i, n + i, from) then
    return 0
  end
end
for i = 1, n do
  local h = n + i
  if isFirst(3 * n + i, to, 'p', tonumber(ARGV[7] or 0), place)
      and redis.call('ZCOUNT', KEYS[h], '(' .. now, '+inf') > tonumber(ARGV[6]) then
    local first = redis.call('ZRANGEBYSCORE', KEYS[h], '(' .. now, '+inf', 'WITHSCORES', 'LIMIT', 0, 1)
    wait(first[2] - now)
  end
end
for i = 1, n do
  local h, a = n + i, 2 * n + i
  if not remaining then
    -- before the holder goes: a key that becomes empty loses its time to live
    local joins = redis.call('ZADD', KEYS[h], 'GT', string.format('%.0f', now + ttl), to) == 1
    if joins or ARGV[3] ~= '' then
      redis.call('HSET', KEYS[a], to, ARGV[3])
    end
  end
  local last = settle(i, h, a, from)
  if not remaining then
    -- it may have been evicted, and be a new key without a time to live
    redis.call('PEXPIREAT', KEYS[a], last)
  end
end
settleLines(to, 'p', place ~= '0')
return remaining and busy(true) or 2 * awaited
