# The live dashboard: three instances, slowed down enough to watch.
server.address: 127.0.0.1
spring.web.resources.static-locations: classpath:/live/

monolock:
  ttl: 3s
  wait-at-most: 30s
  metadata: ${live.name} # lets the page name the holder even after it crashes

live:
  shows: Hamlet, Macbeth, Othello
  buyers: 3
  pause: 700ms
  intermission: 3s
  every: 100ms

shop:
  seats: 60
  payment: 150ms

logging.level.io.monolock.examples: warn
