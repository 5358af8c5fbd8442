-- SPDX-License-Identifier: Apache-2.0
-- Module Clock: server time and durations.
local Clock = {
  TTL_PATTERN = '^[1-9]%d*$', MAX_TTL_DIGITS = 15,
  INVALID_TTL = 'ERR a TTL must be a positive number of milliseconds of at most 15 digits',
  -- The format of a large integer, which Lua would print with an exponent.
  INTEGER = '%.0f',
}

function Clock.isTtl(text)
  return #text <= Clock.MAX_TTL_DIGITS and string.find(text, Clock.TTL_PATTERN) ~= nil
end

-- Returns the time in milliseconds and in microseconds.
function Clock.now()
  local time = redis.call('TIME')
  local micros = time[1] * 1000000 + time[2]
  return math.floor(micros / 1000), micros
end

function Clock.format(time)
  return string.format(Clock.INTEGER, time)
end
