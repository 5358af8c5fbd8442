-- SPDX-License-Identifier: Apache-2.0
-- Module Signals: pushes to the lists on which attempts are parked.
local Signals = {
  -- How long an unused signal waits for an attempt that is about to be parked, in ms.
  TTL = '10',
}

-- Makes Redis run the oldest attempt on a list. Only the first signal sets the TTL, so unused ones
-- cannot accumulate.
function Signals.push(list)
  if redis.call('LPUSH', KEYS[list], '1') == 1 and redis.pcall('PEXPIRE', KEYS[list], Signals.TTL) ~= 1 then
    redis.call('DEL', KEYS[list])
    -- Raises the error.
    redis.call('PEXPIRE', KEYS[list], Signals.TTL)
  end
end
