-- Included by the scripts of shared keys; no script by itself: the time of the server, and until when a token shares a key
-- A shared key has SHARED and when this time of sharing began as its value; its holder key is a zset, token -> deadline in ms; its metadata key a hash
local SHARED = 'monolock:shared:'
local time = redis.call('TIME')
local micros = time[1] * 1000000 + time[2]
local now = math.floor(micros / 1000)

-- 0 unless it shares the key; ZADD with nothing to add only reads, but counts as a write: it is not tracked
local function share(h, token)
  local last = tonumber(redis.call('ZADD', KEYS[h], 'XX', 'INCR', 0, token) or 0)
  return last > now and last or 0
end
