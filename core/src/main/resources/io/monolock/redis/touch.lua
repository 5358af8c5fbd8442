-- SPDX-License-Identifier: Apache-2.0
-- Module Touch: a write that changes nothing and needs no memory. A WAIT that follows it also covers
-- the earlier writes of other connections.
local Touch = {}

-- Returns remaining, or 0 if the requested write is impossible because the first key has no TTL left.
function Touch.ifRequested(flag, remaining)
  if flag == '1' then
    local ttl = redis.call('PTTL', KEYS[1])
    if ttl <= 0 then
      return 0
    end
    redis.call('GETEX', KEYS[1], 'PX', string.format('%.0f', ttl))
  end
  return remaining
end
