-- SPDX-License-Identifier: Apache-2.0
-- Module Lock: reads lock keys. Like all modules, it refers to a key by its index in KEYS.
--
-- Scripts read with GETEX because it counts as a write command: a replica rejects it instead of
-- returning stale data, and client tracking ignores it.
local Lock = {TOKEN_LENGTH = 22, SHARED_PREFIX = 'monolock:shared:', NO_TTL = -1, MISSING = -2}

function Lock.isWrongType(reply)
  return type(reply) == 'table' and string.find(reply.err or '', 'WRONGTYPE', 1, true) ~= nil
end

-- Whether a key that is not a string is another library's lock: a hash with a TTL. For an ACL user
-- without TYPE, the TTL alone decides.
function Lock.isForeign(key)
  return redis.call('PTTL', KEYS[key]) >= 0 and (redis.pcall('TYPE', KEYS[key]).ok or 'hash') == 'hash'
end

-- Returns the value, false if the key is free, or '' for another library's hash.
function Lock.read(key)
  local value = redis.pcall('GETEX', KEYS[key])
  if type(value) ~= 'table' then
    return value
  elseif Lock.isWrongType(value) and Lock.isForeign(key) then
    return ''
  end
  -- Raises the error.
  return redis.call('GETEX', KEYS[key])
end

function Lock.isOwnedBy(value, token)
  return value and string.sub(value, 1, Lock.TOKEN_LENGTH) == token
end

function Lock.isShared(value)
  return value and string.sub(value, 1, #Lock.SHARED_PREFIX) == Lock.SHARED_PREFIX
end

-- Whether the token holds the first count keys exclusively.
function Lock.ownsAll(count, token)
  for key = 1, count do
    if not Lock.isOwnedBy(Lock.read(key), token) then
      return false
    end
  end
  return true
end

-- Returns the TTL of an existing key in ms, or math.huge if it has none. The read is tracked, so
-- the caller is notified of the next change.
function Lock.ttl(key)
  local ttl = redis.call('PTTL', KEYS[key])
  return ttl == Lock.NO_TTL and math.huge or ttl
end

-- Fails if Redis is out of memory, which it checks only before the first write command of a script.
function Lock.requireMemory()
  local reply = redis.pcall('SETRANGE', KEYS[1], '0', '')
  if type(reply) == 'table' and not Lock.isWrongType(reply) then
    -- Raises the error.
    redis.call('SETRANGE', KEYS[1], '0', '')
  end
end
