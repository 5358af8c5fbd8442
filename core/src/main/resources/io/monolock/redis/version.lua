-- SPDX-License-Identifier: Apache-2.0
-- Checks that the server has the commands that locks need, and identifies it. Changes nothing.
-- KEYS    none
-- ARGV    ignored
-- Returns an error if a command is unknown;
--         else the server's run_id as a status, CLUSTER for a cluster node, or OK if INFO is unavailable

-- Without arguments, a known command fails with an arity error before any ACL check.
local replies = {redis.pcall('SET'), redis.pcall('PTTL'), redis.pcall('PEXPIRE'), redis.pcall('DEL'), redis.pcall('GETEX')}
for _, reply in ipairs(replies) do
  if string.find(reply.err, 'nknown') or string.find(reply.err, 'not allowed from script') then
    return reply
  end
end

local info = redis.pcall('INFO', 'server')
if type(info) ~= 'string' then
  return {ok = 'OK'}
end
-- A proxy in front of a cluster may send this script to any node, so its run_id means nothing.
if string.find(info, '_mode:cluster') then
  return {ok = 'CLUSTER'}
end
return {ok = string.match(info, 'run_id:(%w+)') or 'OK'}
