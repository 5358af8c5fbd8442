-- SPDX-License-Identifier: Apache-2.0
-- Removes a waiter from the queues of its keys.
-- KEYS     the :queue keys, then the overflow keys, then the waiter's tickets
-- arg token  owner token
-- Returns  1
-- include lock clock overflow queue
local token, count, now = ARGV[ARG.token], #KEYS / 3, Clock.now()

for key = 1, count do
  local queue, ticket = Queue.open(key, count + key, now), 2 * count + key
  local entry = queue and Queue.find(queue, token)
  if entry then
    Queue.remove(queue, entry)
  end
  redis.call('DEL', KEYS[ticket])
end
return 1
