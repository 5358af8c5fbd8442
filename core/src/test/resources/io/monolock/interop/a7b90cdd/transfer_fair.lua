-- KEYS lock keys, then a queue key for each, then a fence key for each when fenced; ARGV holder's token, next token, its metadata, ttl in ms, 1 when fenced, 1 as there is one permit, and for a waiter us it has waited, and 1 or 2 as when it acquires
-- Hands all lock keys from the holder to the next one if that came before all other waiters, and else frees them and gives it a place
-- Answers 2n, n being the fencing number, or else 1, or 2 when others wait; less than 0 when freed only, see queue.lua; 0 with nothing changed unless the holder has all
local from, to, ttl, fenced, place = ARGV[1], ARGV[2], ARGV[4], ARGV[5] == '1', ARGV[8] == '2' and '3' or ARGV[8] or '0'
local n = fenced and #KEYS / 3 or #KEYS / 2
if not string.find(ttl, '^[1-9]%d*$') or #ttl > 15 then
  return redis.error_reply('ERR ttl must be a whole number of milliseconds above 0, of at most 15 digits')
end
-- GETEX only reads, but counts as a write: a replica refuses it instead of answering from old data
for i = 1, n do
  if string.sub(redis.call('GETEX', KEYS[i]) or '', 1, 22) ~= from then
    return 0
  end
end
-- include clock queue

for i = 1, n do
  isFirst(n + i, to, 'x', tonumber(ARGV[7] or 0), place)
end
if remaining then
  for i = 1, n do
    redis.call('DEL', KEYS[i])
  end
  settleLines(to, 'x', place ~= '0')
  return busy(false)
end

local number = awaited
if fenced then
  -- include fence
  number = issue(2 * n + 1, to, false, micros)
  if type(number) == 'table' then
    return number
  end
end
for i = 1, n do
  redis.call('SET', KEYS[i], to .. ARGV[3], 'PX', ttl)
end
settleLines(to, 'x')
return 2 * number
