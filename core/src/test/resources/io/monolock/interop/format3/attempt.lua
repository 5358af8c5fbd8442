-- SPDX-License-Identifier: Apache-2.0
-- Module Attempt: one attempt to acquire keys in FIFO order, across the queues of all its keys.
--
-- A queued waiter has a ticket key that lives as long as its entry. The waiter behind it tracks that
-- key (see watch.lua), so leaving the queue notifies only the successor.
--
-- The reply to an attempt is one of these; see reply.lua for the code.
--   {code}                      granted
--   {code, index}               busy because of the holders of the lock key KEYS[index]
--   {code, index, predecessor}  busy because the token predecessor is ahead in that key's queue
-- Requires: lock, clock, reply, overflow, queue
local Attempt = {
  -- The order of the groups in KEYS. Tickets and fence keys are optional.
  QUEUES = 3, OVERFLOWS = 4, TICKETS = 5,
  -- What a refusal does to the caller's queue entry.
  NO_ENTRY = '0', KEEP_ENTRY = '1', NEW_ENTRY = '2',
  DRY_RUN = '2', UNLIMITED = 0, TICKET = 'monolock:ticket',
  -- An entry keeps its arrival time unless the caller reports one that is this many microseconds later
  -- (the clock was changed) or earlier (the attempt that created the entry was delayed).
  MAX_LATER = 1000000, MAX_EARLIER = 5000,
}

-- Names the arguments. Returns nil and an error reply if they are invalid.
function Attempt.parse(args)
  if not Clock.isTtl(args[3]) then
    return nil, redis.error_reply(Clock.INVALID_TTL)
  end
  local permits, entry, fenced = tonumber(args[6]), args[8], args[4] == '1'
  local isWaiter = entry ~= Attempt.NO_ENTRY
  local now, micros = Clock.now()
  return {
    token = args[1], metadata = args[2], ttl = tonumber(args[3]), fenced = fenced,
    isDryRun = args[5] == Attempt.DRY_RUN, permits = permits, arrival = math.max(0, micros - args[7]),
    entry = entry, isWaiter = isWaiter, from = args[9],
    kind = permits == 1 and Queue.EXCLUSIVE or permits == Attempt.UNLIMITED and Queue.SHARED or Queue.PERMIT,
    count = #KEYS / (Attempt.TICKETS + (isWaiter and 1 or 0) + (fenced and 1 or 0)),
    now = now, micros = micros,
    -- The queue of each lock key, the caller's entry in each, and the keys that it does not hold yet.
    queues = {}, own = {}, needed = {}, ahead = 0,
  }
end

-- Reads the queues, or returns an error reply. The caller gets one arrival time for all keys;
-- otherwise two waiters could each be first for a different key and block each other.
function Attempt.openQueues(attempt)
  local count, kept = attempt.count, nil
  for lock = 1, count do
    local queue, failure = Queue.open(Attempt.QUEUES * count + lock, Attempt.OVERFLOWS * count + lock, attempt.now)
    if failure then
      return failure
    end
    local own = Queue.find(queue, attempt.token)
    attempt.queues[lock], attempt.own[lock] = queue, own
    if own and attempt.entry ~= Attempt.NEW_ENTRY and attempt.arrival < own.arrival + Attempt.MAX_LATER
        and attempt.arrival > own.arrival - Attempt.MAX_EARLIER then
      kept = math.min(kept or math.huge, own.arrival)
    end
  end
  attempt.arrival = kept or attempt.arrival
end

-- Records that a lock key is unavailable for the given ms, unless that is nil.
function Attempt.block(attempt, lock, wait)
  if wait then
    attempt.wait, attempt.blockedAt = math.max(attempt.wait or 0, wait), attempt.blockedAt or lock
  end
end

-- Records the waiters ahead for a key that the caller needs. Returns whether the holders of the key
-- must be checked too, which is pointless for a waiter that is behind others.
function Attempt.checkQueue(attempt, lock)
  local queue = attempt.queues[lock]
  local ahead, wait, nearest = Queue.position(queue, attempt)
  table.insert(attempt.needed, lock)
  attempt.othersQueued = attempt.othersQueued or Queue.hasOthers(queue, attempt.token)
  if nearest then
    Attempt.block(attempt, lock, wait)
    attempt.ahead = math.max(attempt.ahead, ahead)
    if not attempt.predecessor or Queue.isBefore(attempt.predecessor, nearest) then
      attempt.blockedAt, attempt.predecessor = lock, nearest
    end
  end
  return not nearest or not attempt.isWaiter
end

-- Queues the caller if it waits, and returns the busy reply.
function Attempt.refuse(attempt, shared)
  local entry = {
    token = attempt.token, kind = attempt.kind, arrival = attempt.arrival, expiry = attempt.now + Queue.ENTRY_TTL,
  }
  for _, lock in ipairs(attempt.isWaiter and attempt.needed or {}) do
    local own, ticket = attempt.own[lock], Attempt.TICKETS * attempt.count + lock
    -- A renewal notifies the successor, so it waits until half of the entry's TTL has passed.
    if not own or own.kind ~= entry.kind or own.arrival ~= entry.arrival
        or own.expiry < attempt.now + Queue.ENTRY_TTL / 2 then
      Queue.put(attempt.queues[lock], entry, own)
      redis.call('SET', KEYS[ticket], Attempt.TICKET, 'PX', Queue.ENTRY_TTL)
    end
  end
  local predecessor = attempt.predecessor and attempt.predecessor.token
  local holdsSome = #attempt.needed < attempt.count
  return {Reply.busy(attempt.wait, attempt.ahead, shared, holdsSome), attempt.blockedAt, predecessor}
end

-- Removes the caller from the queues, and returns the granted reply.
function Attempt.grant(attempt, reentered, fencingToken)
  for lock = 1, attempt.count do
    local own, ticket = attempt.own[lock], Attempt.TICKETS * attempt.count + lock
    if own then
      Queue.remove(attempt.queues[lock], own)
    end
    if attempt.isWaiter and own then
      redis.call('DEL', KEYS[ticket])
    elseif attempt.isWaiter and not attempt.from then
      -- Before 7.2, Redis tracks all declared keys of a script and remembers each until it changes.
      -- Unused ticket names would accumulate. Transfers use a connection without tracking.
      redis.call('SET', KEYS[ticket], Attempt.TICKET, 'PX', Queue.ENTRY_TTL)
      redis.call('DEL', KEYS[ticket])
    end
  end
  return {Reply.granted(reentered, fencingToken, attempt.othersQueued)}
end
