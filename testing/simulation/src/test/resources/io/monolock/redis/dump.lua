-- SPDX-License-Identifier: Apache-2.0

-- Reads keys of any type.
-- Returns  for each key {name, type, TTL in ms, content}

local dump = {}
for i, key in ipairs(KEYS) do
  local kind = redis.call('TYPE', key).ok
  local content = kind == 'hash' and redis.call('HGETALL', key)
      or kind == 'zset' and redis.call('ZRANGE', key, 0, -1, 'WITHSCORES')
      or redis.call('GETEX', key) or ''
  dump[i] = {key, kind, redis.call('PTTL', key), content}
end
return dump
