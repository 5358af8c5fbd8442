-- SPDX-License-Identifier: Apache-2.0
-- Module Fence: fencing tokens. A fence key holds '<last fencing token> <owner>'.
-- Requires: clock
local Fence = {FORMAT = '^(%d+) (.*)$', LIMIT = 4503599627370496, TTL = 24 * 60 * 60 * 1000}

-- Returns the last fencing token and its owner, or nil if the key holds other data.
function Fence.read(key)
  local last, owner = string.match(redis.call('GETEX', KEYS[key]) or '0 ', Fence.FORMAT)
  return last and tonumber(last), owner
end

function Fence.write(key, fencingToken, owner)
  redis.call('SET', KEYS[key], Clock.format(fencingToken) .. ' ' .. owner, 'PX', Fence.TTL)
end

function Fence.otherData(key)
  return redis.error_reply('FENCE the key does not contain a fencing token: ' .. KEYS[key])
end

-- Stores and returns a fencing token above those in the last count KEYS, or returns nil and an error
-- reply. With reuse, the owner of the last token gets it again. micros is the time, if already known.
function Fence.issue(count, owner, reuse, micros)
  local first, highest = #KEYS - count + 1, 0
  for key = first, #KEYS do
    local last, lastOwner = Fence.read(key)
    if not last then
      return nil, Fence.otherData(key)
    end
    reuse = reuse and lastOwner == owner and (key == first or last == highest)
    highest = math.max(highest, last)
  end
  local issued = reuse and highest or math.max(highest + 1, micros or select(2, Clock.now()))
  if issued >= Fence.LIMIT then
    return nil, redis.error_reply('FENCE fencing tokens are exhausted')
  end
  for key = first, #KEYS do
    Fence.write(key, issued, owner)
  end
  return issued
end
