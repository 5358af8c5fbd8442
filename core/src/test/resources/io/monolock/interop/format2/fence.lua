-- Included by the scripts that issue fencing numbers; no script by itself: their keys, which are the last ones
-- A fence key holds the last number, a blank, and to whom it was issued
-- a number above all of them, which they hold afterwards, or an error; the last one again if its owner repeats the call
-- micros: the time of the server, if it is known
local function issue(first, owner, repeats, micros)
  local number = 0
  for i = first, #KEYS do
    local last, its = string.match(redis.call('GETEX', KEYS[i]) or '0 ', '^(%d+) (.*)$')
    if not last then
      return redis.error_reply('FENCE another value where fencing numbers are kept: ' .. KEYS[i])
    end
    repeats = repeats and its == owner and (i == first or tonumber(last) == number)
    number = math.max(number, tonumber(last))
  end
  if not repeats then
    local time = not micros and redis.call('TIME')
    number = math.max(number + 1, micros or time[1] * 1000000 + time[2])
  end
  if number >= 2 ^ 52 then
    return redis.error_reply('FENCE no fencing numbers left')
  end
  for i = first, #KEYS do
    redis.call('SET', KEYS[i], string.format('%.0f %s', number, owner), 'PX', 86400000)
  end
  return number
end
