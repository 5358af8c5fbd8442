-- SPDX-License-Identifier: Apache-2.0
-- Module Attempt: one attempt to acquire keys in FIFO order, across the queues of all its keys.
--
-- A waiter is admitted when its rank fits the free capacity of every key: no earlier waiter excludes
-- it, and the permits of the holders, of the earlier permit waiters and its own fit its limit.
--
-- A queued waiter has a ticket key that lives as long as its entry. A waiter that cannot be admitted
-- before that entry is gone tracks the ticket; see watch.lua.
--
-- The reply to an attempt is one of these; see reply.lua for the code.
--   {code}                                    granted, or the previous holder of a transfer lacks a key
--   {code, index, reserved, delay, token...}  busy because of the lock key KEYS[index]
--     reserved  1 if the free permits of that key belong to earlier waiters, otherwise 0
--     delay     the ms after which to react to any change of the key or its queue; 0 if that is needless
--     token     an earlier waiter whose ticket to track
-- Requires: request, lock, clock, reply, overflow, queue, ticket
local Attempt = {
  REDIS_7_2 = 0x070200,
  -- An entry keeps its arrival time unless the caller reports one that is this many microseconds later
  -- (the clock was changed) or earlier (the attempt that created the entry was delayed).
  MAX_LATER = 1000000, MAX_EARLIER = 5000,
  -- After this many microseconds, the first waiter at a full semaphore imposes its limit on later ones.
  MAX_OVERTAKEN = 1000000,
  -- The delay in ms for each group of earlier waiters that would take all permits, and its maximum: the
  -- interval of a waiter's polls. It keeps a busy semaphore from causing an attempt per waiter and change.
  DELAY_PER_ROUND = 100, MAX_DELAY = 1000,
}

-- Checks the request and reads the queues, or returns nil and the final reply. The caller gets one
-- arrival time for all keys; otherwise two waiters could each be first for a different key and block
-- each other.
function Attempt.open()
  if not Clock.isTtl(Request.ttl) then
    return nil, redis.error_reply(Clock.INVALID_TTL)
  elseif not Request.keepsEntry and not Request.from then
    Lock.requireMemory()
  end
  local now, micros = Clock.now()
  local count, permits, reported, kept = Request.count, Request.permits, math.max(0, micros - Request.waited), nil
  local attempt = {
    now = now, micros = micros,
    kind = permits == 1 and Queue.EXCLUSIVE or permits == math.huge and Queue.SHARED or Queue.PERMIT,
    -- The queue of each lock key, and the caller's entry in each.
    queues = {}, own = {},
  }
  for lock = 1, count do
    local queue, failure = Queue.open(Request.QUEUES * count + lock, Request.OVERFLOWS * count + lock, now)
    if failure then
      return nil, failure
    end
    local own = Queue.find(queue, Request.token)
    attempt.queues[lock], attempt.own[lock] = queue, own
    if Request.isParked then
      if not own then
        return nil, {Reply.busy(0, math.huge), lock, 0, 0}
      end
      kept = own.arrival
    elseif own and (Request.keepsEntry or not Request.isWaiter)
        and reported < own.arrival + Attempt.MAX_LATER and reported > own.arrival - Attempt.MAX_EARLIER then
      kept = math.min(kept or math.huge, own.arrival)
    end
  end
  attempt.arrival = kept or reported
  return attempt
end

-- Returns the arrival time of an entry that this attempt is to move back, or nil.
function Attempt.inherited(attempt, lock)
  local own = attempt.own[lock]
  return own and Request.isWaiter and not Request.keepsEntry and own.kind == attempt.kind
      and own.arrival < attempt.arrival and Queue.isLive(own.expiry, attempt.now) and own.arrival or nil
end

-- Applies the admission rule to one key. Returns nil if the caller is admitted, or else its position
-- (see Queue.position) with the ms to wait and the fields of the busy reply.
function Attempt.check(attempt, lock, arrival, waitForHolders)
  -- An inherited entry is checked where it stands. Any other may still be stored at an earlier time.
  local own = attempt.own[lock]
  local outdated = own and own.arrival < arrival and not Attempt.inherited(attempt, lock) and own
  local position = Queue.position(attempt.queues[lock],
    {token = Request.token, kind = attempt.kind, arrival = arrival, permits = Request.permits, weight = Request.weight},
    outdated)
  -- Other waiters can leave in place of any earlier permit waiter, so no single ticket has to change.
  local mayPass = position.rank > 0 and (not position.blocker or position.blocker.kind == Queue.PERMIT)
  -- A waiter that is blocked anyway does not read the holders, and so is not notified of their changes.
  if position.blocker and Request.isWaiter and not mayPass then
    return position
  end
  local wait, holders, untilFirstExpiry = waitForHolders(lock)
  position.isReserved = not wait and position.reserved + (holders or 0) + Request.weight > position.permits
  if not (wait or position.blocker or position.isReserved) then
    return nil
  elseif mayPass then
    local rounds = math.max(1, math.floor(position.reserved / position.permits))
    position.delay = math.min(rounds * Attempt.DELAY_PER_ROUND, Attempt.MAX_DELAY)
    -- Nothing reports that an entry or a holder has expired.
    wait = wait or math.min(position.expiry - attempt.now, untilFirstExpiry and untilFirstExpiry() or math.huge)
    position.wait = math.max(wait, position.delay)
  else
    position.wait = math.max(position.wait, wait or 0)
  end
  return position
end

-- Returns nil if the caller is admitted to the needed keys. Otherwise queues it if it waits, and
-- returns the busy reply. waitForHolders(lock) returns the ms until the key has room for another
-- holder, or else nil and optionally what Holders.waitForPermit returns.
--
-- An entry that is to move back is checked at its old position first. Otherwise, while waiters keep
-- timing out, every process would land behind the entries that the others have yet to move.
function Attempt.decide(attempt, needed, shared, waitForHolders)
  local positions, isRefused = {}, false
  for _, lock in ipairs(needed) do
    positions[lock] = Attempt.check(attempt, lock, Attempt.inherited(attempt, lock) or attempt.arrival, waitForHolders)
    isRefused = isRefused or positions[lock] ~= nil
    attempt.othersQueued = attempt.othersQueued or Queue.hasOthers(attempt.queues[lock], Request.token)
  end
  if not isRefused then
    return nil
  end

  local wait, ahead, blockedAt, obstacle = 0, 0, nil, nil
  for _, lock in ipairs(needed) do
    local position = positions[lock]
    if Request.isWaiter and not Request.isParked then
      Attempt.enqueue(attempt, lock)
    end
    if Attempt.inherited(attempt, lock) then
      position = Attempt.check(attempt, lock, attempt.arrival, waitForHolders)
    end
    if position then
      if shared and attempt.kind == Queue.PERMIT and position.ahead == 0
          and attempt.micros - attempt.arrival > Attempt.MAX_OVERTAKEN then
        Queue.imposeLimit(attempt.queues[lock], Request.token, Request.permits)
      end
      wait, ahead = math.max(wait, position.wait), math.max(ahead, position.ahead)
      local blocker = position.blocker
      if not obstacle or blocker and (not obstacle.blocker or Queue.isBefore(obstacle.blocker, blocker)) then
        blockedAt, obstacle = lock, position
      end
    end
  end
  return {
    Reply.busy(wait, ahead, shared, #needed < Request.count), blockedAt,
    obstacle.isReserved and 1 or 0, obstacle.delay or 0,
    obstacle.blocker and obstacle.blocker.token, obstacle.last and obstacle.last.token,
  }
end

-- Creates, moves or renews the caller's entry for a key.
function Attempt.enqueue(attempt, lock)
  local queue, own, ticket = attempt.queues[lock], attempt.own[lock], Request.TICKETS * Request.count + lock
  local entry = {
    token = Request.token, kind = attempt.kind, arrival = attempt.arrival, expiry = attempt.now + Queue.ENTRY_TTL,
  }
  -- A renewal notifies the successor, so it waits until half of the entry's TTL has passed.
  if not own or own.kind ~= entry.kind or own.arrival ~= entry.arrival
      or own.expiry < attempt.now + Queue.ENTRY_TTL / 2 then
    local mayUnblock = own and (own.kind ~= entry.kind or own.arrival < entry.arrival)
    Queue.put(queue, entry, own)
    redis.call('SET', KEYS[ticket], mayUnblock and Ticket.MOVED or Ticket.IN_PLACE, 'PX', Queue.ENTRY_TTL)
  end
  Queue.declareWeight(queue, Request.token, Request.weight)
end

-- Before 7.2, Redis tracks all declared keys of a script and remembers each until it changes. The
-- names of missing keys would accumulate, so the last waiter creates and deletes them.
function Attempt.untrack(attempt, lock)
  local first, last = attempt.othersQueued and Request.TICKETS or 1, Request.TICKETS
  if not Request.isWaiter or attempt.own[lock] then
    last = Request.OVERFLOWS
  end
  for group = first, last do
    local key = group * Request.count + lock
    if redis.call('SET', KEYS[key], Ticket.IN_PLACE, 'NX', 'PX', Queue.ENTRY_TTL) then
      redis.call('DEL', KEYS[key])
    end
  end
end

-- Removes a waiter from the queues, and returns the granted reply. An entry goes
-- only together with its ticket, so a caller that does not wait leaves the entry of its token alone.
function Attempt.grant(attempt, reentered, fencingToken)
  for lock = 1, Request.count do
    local own, ticket = attempt.own[lock], Request.TICKETS * Request.count + lock
    if own and Request.isWaiter then
      Queue.remove(attempt.queues[lock], own)
      redis.call('DEL', KEYS[ticket])
    end
    if Request.isTracked and (redis.REDIS_VERSION_NUM or 0) < Attempt.REDIS_7_2 then
      Attempt.untrack(attempt, lock)
    end
  end
  return {Reply.granted(reentered, fencingToken, attempt.othersQueued)}
end
