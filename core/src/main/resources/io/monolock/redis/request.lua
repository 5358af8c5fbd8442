-- SPDX-License-Identifier: Apache-2.0
-- Module Request: the keys and arguments of an acquisition in FIFO order.
-- KEYS     the lock keys, then one group each of their :shared, :about, :queue and overflow keys,
--          then the caller's tickets unless entry is '0', then the fence keys if fenced
-- arg token     owner token
-- arg metadata  text to store with the token
-- arg ttl       TTL in ms
-- arg fenced    '1' to issue a fencing token
-- arg style     '1' if tracked
-- arg permits   the maximum number of holders; '0' for unlimited
-- arg waited    time waited in microseconds
-- arg entry     if refused: '0' do not queue, '1' keep the queue entry, '2' create or move it;
--               '3' for a parked attempt, which needs an entry and never changes it
-- arg weight    the number of permits to take (optional)
-- arg from      owner token of a holder to release first (optional)
local Request = {
  -- The order of the groups in KEYS.
  QUEUES = 3, OVERFLOWS = 4, TICKETS = 5,
  token = ARGV[ARG.token], ttl = ARGV[ARG.ttl], fenced = ARGV[ARG.fenced] == '1',
  isTracked = ARGV[ARG.style] == '1',
  permits = ARGV[ARG.permits] == '0' and math.huge or tonumber(ARGV[ARG.permits]), waited = ARGV[ARG.waited],
  isWaiter = ARGV[ARG.entry] ~= '0', isParked = ARGV[ARG.entry] == '3',
  keepsEntry = ARGV[ARG.entry] == '1' or ARGV[ARG.entry] == '3', from = ARGV[ARG.from],
  weight = tonumber(ARGV[ARG.weight] or '') or 1,
}
Request.count = #KEYS / (Request.TICKETS + (Request.isWaiter and 1 or 0) + (Request.fenced and 1 or 0))
