-- SPDX-License-Identifier: Apache-2.0
-- Makes Redis notify this connection of the next change of a key.
-- KEYS[1]  the key, which may be missing or of any type
-- Returns  1
local KEY = 1
redis.call('PTTL', KEYS[KEY])
return 1
