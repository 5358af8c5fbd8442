-- Included after clock.lua by the scripts that keep waiters in order; no script by itself: the places in the queue of a key
-- A queue is a hash, token -> 'since lease kind': since when it waits in us, until when its place is kept in ms, of 16 and 13 digits, and x for an exclusive lock, p for one of some permits, s for one that any number share
local PLACE, FOREVER = 3000, 2 ^ 36 - 1

-- where the token stands in the queues that were looked at, how many must be served before it, and for how many ms it has to wait, nil if not at all
local lines, ahead, remaining = {}, 0, nil

-- 2 once a queue was seen in which others wait: what is granted without a fencing number has this one
local awaited = 1

local function wait(ms)
  remaining = math.max(remaining or 0, ms)
end

local function write(q, token, since, kind)
  redis.call('HSET', KEYS[q], token, string.format('%016.0f %013.0f %s', since, now + PLACE, kind))
  redis.call('PEXPIREAT', KEYS[q], string.format('%.0f', now + 2 * PLACE))
end

-- finds out where the token stands in a queue, and whether it is the first one that counts; else it waits at least until the places before it end
-- place: 1 when it keeps the one it has while it waits; 2 when it needs one: that is written before the queue is read, as a write after the read would wake the reader itself; 3 as 2, but written afterwards
local function isFirst(q, token, kind, waited, place)
  local our = {q = q, since = math.max(0, micros - waited), gone = {}}
  if place == '2' then
    our.kept = now + PLACE
    write(q, token, our.since, kind)
  end
  local all = redis.call('HGETALL', KEYS[q])
  local others = #all / 2
  for i = 1, #all, 2 do
    others = others - (all[i] == token and 1 or 0)
    if not string.find(all[i + 1], '^%d+ %d+ [pxs]$') then
      if place == '2' then
        -- taken back, as far as a user may who lacks PERSIST
        redis.call('HDEL', KEYS[q], token)
        redis.call('PEXPIREAT', KEYS[q], '9999999999999')
      end
      -- data of an application, which is left alone: this fails, as it would with any other type
      redis.call('GETEX', KEYS[q])
    end
    if all[i] == token and not our.kept then
      -- the place that it was given first, unless the clock was set since: then another one is written
      local since, lease = tonumber(string.sub(all[i + 1], 1, 16)), tonumber(string.sub(all[i + 1], 18, 30))
      local same = place ~= '3' and since and lease and math.abs(since - our.since) < 1000000 and lease <= now + 10000
      our.since, our.kept = same and since or our.since, same and string.sub(all[i + 1], 32) == kind and lease or 0
    end
  end
  awaited = others > 0 and 2 or awaited
  -- texts of one length are in the order of their numbers; places behind are not looked at
  local mine, before = string.format('%016.0f', our.since), 0
  for i = 1, #all, 2 do
    local other = all[i + 1]
    if all[i] ~= token and (other < mine or string.sub(other, 1, 16) == mine and all[i] < token) then
      local lease, its = tonumber(string.sub(other, 18, 30)) or 0, string.sub(other, 32)
      if lease <= now or lease > now + 10000 then
        -- its waiter has not asked lately, or the clock was set back
        table.insert(our.gone, all[i])
      elseif kind == 'x' or its == 'x' or kind == 'p' and its == 'p' then
        before = before + 1
        wait(lease - now)
      end
    end
  end
  table.insert(lines, our)
  ahead = math.max(ahead, before)
  return before == 0
end

-- after all was read: dead places go, and the token leaves its own ones if it is served, or keeps them if it stays
local function settleLines(token, kind, stays)
  -- it has waited equally long for all keys: else each of two waiters could come first for another key, and neither be served
  local since = math.huge
  for _, our in ipairs(lines) do
    since = math.min(since, our.since)
  end
  for _, our in ipairs(lines) do
    local q = our.q
    if not remaining and our.kept then
      table.insert(our.gone, token)
    elseif remaining and stays and (our.since > since or (our.kept or 0) < now + PLACE / 2) then
      -- else only when half of the time is over, as each write wakes those that have read the queue
      write(q, token, since, kind)
    end
    for _, other in ipairs(our.gone) do
      redis.call('HDEL', KEYS[q], other)
    end
  end
end

-- the answer to a waiter: the ms until the keys may be had in the low 36 bits, how many are ahead in the next 10, and whether holders share a key above
local function busy(shared)
  return -1 - math.min(remaining, FOREVER) - 2 ^ 36 * math.min(ahead, 1023) - (shared and 2 ^ 46 or 0)
end
