-- SPDX-License-Identifier: Apache-2.0
-- Template that runs an extension script for several independent locks. LuaScript inserts that
-- script's modules and body.
-- KEYS     the keys of each lock in turn; all locks have the same number
-- ARGV     for each lock, the arguments of the inserted script
-- Returns  for each lock the reply of that script, or 0 if it failed
local allKeys, allArgs, count = KEYS, ARGV, #ARGV / #ARG
local keysPerLock = #allKeys / count

-- The inserted code sees the keys and arguments of one lock at a time.
local KEYS, ARGV = {}, {}
-- insert modules
local function extend()
-- insert body
end

local replies = {}
for lock = 1, count do
  for key = 1, keysPerLock do
    KEYS[key] = allKeys[(lock - 1) * keysPerLock + key]
  end
  for arg = 1, #ARG do
    ARGV[arg] = allArgs[(lock - 1) * #ARG + arg]
  end
  local succeeded, reply = pcall(extend)
  replies[lock] = succeeded and type(reply) == 'number' and reply or 0
end
return replies
