-- KEYS lock keys, then a holder key for each, then a metadata key for each; ARGV token, ttl in ms
-- Makes the token share all keys for at least the ttl: 1, or 0 with nothing changed unless it shares every one
-- include clock holders
local token, ttl, n = ARGV[1], ARGV[2], #KEYS / 3
if not string.find(ttl, '^[1-9]%d*$') or #ttl > 15 then
  return redis.error_reply('ERR ttl must be a whole number of milliseconds above 0, of at most 15 digits')
end

local ends, last = now + ttl, {}
for i = 1, n do
  last[i] = held(i, n + i, token)
  if not last[i] then
    return 0
  end
end
for i = 1, n do
  local h, a = n + i, 2 * n + i
  if last[i] < ends then
    redis.call('ZADD', KEYS[h], string.format('%.0f', ends), token)
    if redis.call('PTTL', KEYS[i]) <= tonumber(ttl) then
      keepUntil(i, h, a, string.format('%.0f', ends))
    end
  end
end
return 1
