-- SPDX-License-Identifier: Apache-2.0
-- Raises the stored fencing token of each key to a minimum.
-- KEYS     the lock keys, then their fence keys
-- arg token    owner token
-- arg minimum  the minimum
-- Returns  1, or 0 with nothing changed if the token does not hold all keys
-- include lock clock fence
local token, count = ARGV[ARG.token], #KEYS / 2
local minimum = string.find(ARGV[ARG.minimum], '^%d+$') and tonumber(ARGV[ARG.minimum])

if not minimum or minimum >= Fence.LIMIT then
  return redis.error_reply('FENCE a fencing token must be an integer from 0 to 2^52 - 1')
elseif not Lock.ownsAll(count, token) then
  return 0
end
local lower = {}
for key = count + 1, #KEYS do
  local last = Fence.read(key)
  if not last then
    return Fence.otherData(key)
  elseif last < minimum then
    table.insert(lower, key)
  end
end
for _, key in ipairs(lower) do
  Fence.write(key, minimum, token)
end
return 1
