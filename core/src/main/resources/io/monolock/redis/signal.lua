-- SPDX-License-Identifier: Apache-2.0
-- Makes Redis run the oldest attempt that is parked on a list.
-- KEYS[1]  the list
-- Returns  1
-- include signals
local LIST = 1

Signals.push(LIST)
return 1
