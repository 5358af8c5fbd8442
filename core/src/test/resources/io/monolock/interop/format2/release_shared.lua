-- KEYS lock keys, then a holder key for each, then a metadata key for each; ARGV token, time in ms to keep the token's share for, 0 not at all
-- Gives back the token's share of all keys: 1, or 0 with nothing changed unless it shares every one
-- include clock holders
local token, keep, n = ARGV[1], ARGV[2], #KEYS / 3
if not string.find(keep, '^%d+$') or #keep > 15 then
  return redis.error_reply('ERR time to keep must be a whole number of milliseconds, 0 or more, of at most 15 digits')
end

for i = 1, n do
  if not held(i, n + i, token) then
    return 0
  end
end
for i = 1, n do
  local h = n + i
  if keep ~= '0' then
    redis.call('ZADD', KEYS[h], string.format('%.0f', now + keep), token)
  end
  settle(i, h, 2 * n + i, keep == '0' and token or nil)
end
return 1
