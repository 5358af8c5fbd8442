-- SPDX-License-Identifier: Apache-2.0
-- Module Marker: for how long a quorum member has not lost data. The marker key holds
-- '<start in microseconds> <replication ID>'.
--
-- The ID changes on a restart or promotion, which can lose recent writes. It also changes when the
-- replication backlog is created, for example by a backup. That erases the evidence of a promotion
-- (second_repl_offset), so every change must count as data loss.
local Marker = {TTL = 365 * 24 * 60 * 60 * 1000}

-- Returns the replication ID, and the ms since the server may last have lost data.
function Marker.incarnation(key, declareNew)
  local id = string.match(redis.call('INFO', 'replication'), 'master_replid:(%w+)')
  local time = redis.call('TIME')
  local micros = time[1] * 1000000 + time[2]

  local start, storedId = string.match(redis.call('GETEX', KEYS[key]) or '', '^(%d+) (%w+)$')
  -- A start in the future means that the clock was set back.
  if declareNew or storedId ~= id or tonumber(start) > micros then
    start = declareNew and '0' or string.format('%.0f', micros)
    redis.call('SET', KEYS[key], start .. ' ' .. id, 'PX', Marker.TTL)
  elseif redis.call('PTTL', KEYS[key]) < Marker.TTL / 2 then
    redis.call('PEXPIRE', KEYS[key], Marker.TTL)
  end
  return id, math.max(0, math.floor((micros - start) / 1000))
end
