-- SPDX-License-Identifier: Apache-2.0
-- Module Clock: server time and durations.
local Clock = {INVALID_TTL = 'ERR a TTL must be a positive number of milliseconds of at most 15 digits'}

function Clock.isTtl(text)
  return #text <= 15 and string.find(text, '^[1-9]%d*$') ~= nil
end

-- Returns the time in milliseconds and in microseconds.
function Clock.now()
  local time = redis.call('TIME')
  local micros = time[1] * 1000000 + time[2]
  return math.floor(micros / 1000), micros
end

-- Formats a large integer, which Lua would print with an exponent.
function Clock.format(time)
  return string.format('%.0f', time)
end
