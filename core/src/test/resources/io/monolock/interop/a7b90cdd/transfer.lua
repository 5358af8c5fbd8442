-- KEYS lock keys, then a fence key for each when fenced; ARGV holder's token, next token, its metadata, ttl in ms, 1 when fenced else 0
-- Hands all lock keys from the holder to the next one
-- Answers 2n, n being the fencing number or 1; 0 with nothing changed unless every key carries the holder's token
local from, to, ttl, fenced = ARGV[1], ARGV[2], ARGV[4], ARGV[5] == '1'
local locks = fenced and #KEYS / 2 or #KEYS

if not string.find(ttl, '^[1-9]%d*$') then
  return redis.error_reply('ERR ttl must be a whole number of milliseconds above 0')
end
-- GETEX only reads, but counts as a write: a replica refuses it instead of answering from old data
for i = 1, locks do
  if string.sub(redis.call('GETEX', KEYS[i]) or '', 1, 22) ~= from then
    return 0
  end
end

local number = 1
if fenced then
  -- include fence
  number = issue(locks + 1, to, false)
  if type(number) == 'table' then
    return number
  end
end
for i = 1, locks do
  redis.call('SET', KEYS[i], to .. ARGV[3], 'PX', ttl)
end
return 2 * number
