-- Included after clock.lua; no script by itself: whether a token is among the holders of a key, and what follows from a change of them
-- until when the token shares the lock key k with the holder key h, nil if it does not
local function held(k, h, token)
  -- GETEX only reads, but counts as a write: a replica refuses it instead of answering from old data
  if string.sub(redis.call('GETEX', KEYS[k]) or '', 1, 16) == SHARED then
    local last = share(h, token)
    return last > 0 and last or nil
  end
end

local function keepUntil(k, h, a, last)
  redis.call('PEXPIREAT', KEYS[k], last)
  redis.call('PEXPIREAT', KEYS[h], last)
  redis.call('PEXPIREAT', KEYS[a], last)
end

-- after a change: the keys live as long as the last holder, until the answered time; holders whose time is over are dropped, and the one that goes, if any
-- no key is looked at once it has no holder: while its slot moves, a cluster refuses that in the midst of the script
local function settle(k, h, a, gone)
  local top = redis.call('ZRANGE', KEYS[h], -2, -1, 'WITHSCORES')
  local last = top[top[#top - 1] == gone and #top - 2 or #top]
  if not last or tonumber(last) <= now then
    redis.call('DEL', KEYS[k], KEYS[h], KEYS[a])
    return
  end
  local over = redis.call('ZRANGEBYSCORE', KEYS[h], '-inf', now)
  table.insert(over, gone)
  for _, token in ipairs(over) do
    redis.call('ZREM', KEYS[h], token)
    redis.call('HDEL', KEYS[a], token)
  end
  -- a key that changes wakes those that wait for it; PTTL may be rounded up
  local more = redis.call('PTTL', KEYS[k]) - (last - now)
  last = string.format('%.0f', last)
  if more < 0 or more > 1 then
    keepUntil(k, h, a, last)
  end
  return last
end
