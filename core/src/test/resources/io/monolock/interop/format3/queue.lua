-- SPDX-License-Identifier: Apache-2.0
-- Module Queue: the FIFO queue of one lock key.
--
-- The :queue hash maps an owner token to '<arrival in microseconds> <expiry in ms> <kind>'. Every
-- attempt reads the whole hash, so it is kept short: it has the oldest waiters of each kind, which
-- is enough to decide who may go next, and later waiters are in the overflow set.
--
-- While a kind overflows, the hash has a marker field for it, '<LAST> <boundary> <kind>'. No entry of
-- that kind in the overflow set arrived before the boundary. Versions that know only the hash take
-- the marker for a waiter at the very end of the queue.
-- Requires: lock, clock, overflow
local Queue = {
  EXCLUSIVE = 'x', PERMIT = 'p', SHARED = 's',
  FORMAT = '^(%d+) (%d+) ([xps])$', MARKER = 'overflow:', LAST = '9999999999999999',
  ENTRY_TTL = 3000, KEY_TTL = 6000,
  -- An entry that expires later than this many ms from now predates a change of the server's clock.
  MAX_ENTRY_TTL = 10000,
  -- A kind starts to overflow beyond this many waiters.
  MAX_IN_HASH = 16,
  -- From then on the hash keeps this many, so that one is left when the caller's entry is removed.
  MIN_IN_HASH = 2,
}

function Queue.isLive(expiry, now)
  return expiry > now and expiry <= now + Queue.MAX_ENTRY_TTL
end

function Queue.isBefore(entry, other)
  return entry.arrival < other.arrival or entry.arrival == other.arrival and entry.token < other.token
end

function Queue.waitsFor(kind, earlier)
  return kind == Queue.EXCLUSIVE or earlier == Queue.EXCLUSIVE or kind == Queue.PERMIT and earlier == kind
end

-- Counts the other entries of the same kind that are in the hash and arrived no later.
function Queue.rank(queue, entry)
  local rank = 0
  for token, other in pairs(queue.entries) do
    if token ~= entry.token and other.kind == entry.kind and other.arrival <= entry.arrival then
      rank = rank + 1
    end
  end
  return rank
end

function Queue.putInHash(queue, entry)
  queue.entries[entry.token] = entry
  redis.call('HSET', KEYS[queue.key], entry.token,
    string.format('%016.0f %013.0f %s', entry.arrival, entry.expiry, entry.kind))
  redis.call('PEXPIREAT', KEYS[queue.key], Clock.format(queue.now + Queue.KEY_TTL))
end

function Queue.setBoundary(queue, kind, boundary)
  queue.boundaries[kind] = boundary
  if boundary then
    redis.call('HSET', KEYS[queue.key], Queue.MARKER .. kind,
      string.format('%s %016.0f %s', Queue.LAST, boundary, kind))
  else
    redis.call('HDEL', KEYS[queue.key], Queue.MARKER .. kind)
  end
end

-- Moves the oldest overflow entries of a kind into the hash until it has enough; drops expired ones.
function Queue.refill(queue, kind)
  local missing = Queue.MIN_IN_HASH - Queue.rank(queue, {kind = kind, arrival = queue.boundaries[kind]})
  if missing <= 0 then
    return
  end
  local entry = Overflow.first(queue.overflow, kind)
  while entry and missing > 0 do
    entry.expiry = Overflow.get(queue.overflow, Overflow.EXPIRY, entry.token) or 0
    Overflow.remove(queue.overflow, entry)
    if Queue.isLive(entry.expiry, queue.now) then
      Queue.putInHash(queue, entry)
      missing = missing - 1
    end
    entry = Overflow.first(queue.overflow, kind)
  end
  Queue.setBoundary(queue, kind, entry and entry.arrival)
end

-- Reads a queue and drops expired entries. If the hash contains application data, changes nothing
-- and returns nil and an error reply.
function Queue.open(key, overflow, now)
  local queue = {key = key, overflow = overflow, now = now, entries = {}, boundaries = {}}
  local fields, expired = redis.call('HGETALL', KEYS[key]), {}
  for i = 1, #fields, 2 do
    local token, arrival, time, kind = fields[i], string.match(fields[i + 1], Queue.FORMAT)
    if not kind then
      return nil, redis.error_reply('WRONGTYPE an auxiliary key contains application data: ' .. KEYS[key])
    end
    time = tonumber(time)
    if arrival == Queue.LAST then
      queue.boundaries[kind] = time
    elseif Queue.isLive(time, now) then
      queue.entries[token] = {token = token, kind = kind, arrival = tonumber(arrival), expiry = time}
    else
      table.insert(expired, token)
    end
  end
  for _, token in ipairs(expired) do
    redis.call('HDEL', KEYS[key], token)
  end
  if next(queue.boundaries) and not Overflow.isUsable(overflow) then
    queue.boundaries = {}
  end
  for kind in pairs(queue.boundaries) do
    Queue.refill(queue, kind)
  end
  return queue
end

-- Returns the token's entry, or nil.
function Queue.find(queue, token)
  if queue.entries[token] then
    return queue.entries[token]
  end
  for kind in pairs(queue.boundaries) do
    local arrival = Overflow.get(queue.overflow, kind, token)
    if arrival then
      local expiry = Overflow.get(queue.overflow, Overflow.EXPIRY, token) or 0
      return {token = token, kind = kind, arrival = arrival, expiry = expiry}
    end
  end
end

function Queue.hasOthers(queue, token)
  local first = next(queue.entries)
  return first ~= nil and (first ~= token or next(queue.entries, first) ~= nil)
end

-- Returns how many entries in the hash must be served before a waiter, the ms until they have all
-- expired, and the nearest entry of the whole queue that must be served before it.
function Queue.position(queue, waiter)
  local ahead, wait, nearest = 0, 0, nil
  for token, entry in pairs(queue.entries) do
    if token ~= waiter.token and Queue.waitsFor(waiter.kind, entry.kind) and Queue.isBefore(entry, waiter) then
      ahead, wait = ahead + 1, math.max(wait, entry.expiry - queue.now)
      nearest = nearest and Queue.isBefore(entry, nearest) and nearest or entry
    end
  end
  for kind, boundary in pairs(queue.boundaries) do
    if nearest and boundary < waiter.arrival and Queue.waitsFor(waiter.kind, kind) then
      local entry = Overflow.lastBefore(queue.overflow, kind, waiter.arrival)
      if entry and entry.token ~= waiter.token and Queue.isBefore(nearest, entry) then
        nearest = entry
      end
    end
  end
  return ahead, wait, nearest
end

function Queue.remove(queue, entry)
  if queue.entries[entry.token] then
    queue.entries[entry.token] = nil
    redis.call('HDEL', KEYS[queue.key], entry.token)
  else
    Overflow.remove(queue.overflow, entry)
  end
end

function Queue.belongsInOverflow(queue, entry)
  local boundary = queue.boundaries[entry.kind]
  if boundary then
    return entry.arrival > boundary or Queue.rank(queue, entry) >= Queue.MIN_IN_HASH
  end
  return Queue.rank(queue, entry) >= Queue.MAX_IN_HASH and Overflow.isUsable(queue.overflow)
end

-- Stores an entry in place of the token's previous one, if any.
function Queue.put(queue, entry, previous)
  local overflows, overflowed = Queue.belongsInOverflow(queue, entry), not queue.entries[entry.token]
  if previous and (overflows ~= overflowed or previous.kind ~= entry.kind) then
    Queue.remove(queue, previous)
  end
  if not overflows then
    Queue.putInHash(queue, entry)
    return
  end
  if not next(queue.boundaries) then
    -- A set that has outlived its hash may contain waiters that have since been served.
    redis.call('DEL', KEYS[queue.overflow])
  end
  Overflow.put(queue.overflow, entry)
  redis.call('PEXPIREAT', KEYS[queue.overflow], Clock.format(queue.now + Queue.KEY_TTL))
  if entry.arrival < (queue.boundaries[entry.kind] or math.huge) then
    Queue.setBoundary(queue, entry.kind, entry.arrival)
  end
end
