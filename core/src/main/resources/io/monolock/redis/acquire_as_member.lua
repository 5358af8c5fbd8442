-- SPDX-License-Identifier: Apache-2.0
-- Template that runs an acquisition script on a quorum member. LuaScript inserts that script's
-- modules and body.
-- KEYS     those of the acquisition, then the member's marker key
-- ARGV     those of the acquisition
-- Returns  the acquisition's reply as a list; a grant is followed by the incarnation (see marker.lua)
local marker = table.remove(KEYS)
-- insert modules
local function acquire()
-- insert body
end

local reply = acquire()
reply = type(reply) == 'table' and reply or {reply}
if reply.err or reply[1] <= 0 then
  return reply
end
-- include marker
table.insert(KEYS, marker)
return {reply[1], Marker.incarnation(#KEYS, false)}
