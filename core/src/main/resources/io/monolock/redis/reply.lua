-- SPDX-License-Identifier: Apache-2.0
-- Module Reply: the integer code for the result of an acquisition or transfer. ScriptReplies.java
-- decodes it.
--
--   code > 0  granted   bit 0       the token already held a key
--                       bits 1-52   the fencing token; without fencing, 2 if others are queued, else 1
--   code = 0  the previous holder of a transfer does not hold all keys; nothing changed
--   code < 0  busy; -1 - code has
--                       bits 0-35   ms until the keys may be free; all set if a key has no TTL
--                       bits 36-45  the number of waiters ahead
--                       bit 46      a key is held in shared mode
--                       bit 47      the token holds some of the keys (FIFO attempts only)
local Reply = {NOT_HELD = 0, GRANTED = 2, FENCING_UNIT = 2}

function Reply.granted(reentered, fencingToken, othersQueued)
  return Reply.FENCING_UNIT * (fencingToken or othersQueued and 2 or 1) + (reentered and 1 or 0)
end

function Reply.busy(millis, ahead, shared, holdsSome)
  -- Literals, because a power is a float in Lua 5.4, which servers return as a string or a double.
  local FOREVER, AHEAD_UNIT, MAX_AHEAD = 68719476735, 68719476736, 1023
  local SHARED_BIT, HOLDS_SOME_BIT = 70368744177664, 140737488355328
  local wait = millis == math.huge and FOREVER or math.max(0, math.min(millis, FOREVER - 1))
  return -1 - wait - AHEAD_UNIT * math.min(ahead, MAX_AHEAD) - (shared and SHARED_BIT or 0)
      - (holdsSome and HOLDS_SOME_BIT or 0)
end
