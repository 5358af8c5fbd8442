-- KEYS queue keys; ARGV token
-- Gives up the places that the token has in the queues: how many there were
local places = 0
for i = 1, #KEYS do
  places = places + redis.call('HDEL', KEYS[i], ARGV[1])
end
return places
