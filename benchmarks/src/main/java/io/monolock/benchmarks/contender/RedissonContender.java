// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.contender;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RLockReactive;
import org.redisson.api.RPermitExpirableSemaphoreReactive;
import org.redisson.api.RedissonClient;
import org.redisson.api.RedissonReactiveClient;
import org.redisson.config.Config;
import reactor.core.publisher.Mono;

/**
 * Redisson's reactive locks with their watchdog, with an explicit owner as its documentation
 * demands for reactive code, and scripts called by their hash as Monolock does.
 */
final class RedissonContender implements Contender {

  private static final long PERMIT_TTL_SECONDS = 30;

  private final LockType callerType;
  private final RedissonClient client;
  private final RedissonReactiveClient reactive;
  private final Map<String, Mono<RPermitExpirableSemaphoreReactive>> semaphores =
      new ConcurrentHashMap<>();
  // Each lookup creates a dynamic proxy, so applications keep the objects of their hot keys.
  private final Map<String, RLockReactive> cachedLocks = new ConcurrentHashMap<>();

  /**
   * @param uri a server, or a primary and its replica with a comma between them
   * @param callerType the type of the locks that {@link #caller} uses
   */
  RedissonContender(String uri, LockType callerType) {
    this.callerType = callerType;
    Config config = new Config().setUseScriptCache(true);
    List<String> servers = List.of(uri.split(","));
    if (servers.size() == 1) {
      config.useSingleServer().setAddress(uri);
    } else {
      config
          .useMasterSlaveServers()
          .setMasterAddress(servers.get(0))
          .addSlaveAddress(servers.get(1));
    }
    client = Redisson.create(config);
    reactive = client.reactive();
  }

  /** Uses {@code lock()} and {@code unlock()}, as a hand-written aspect does. */
  static Contender blocking(String uri) {
    RedissonContender redisson = new RedissonContender(uri, LockType.EXCLUSIVE);
    return new BlockingContender(redisson, redisson::runLocked);
  }

  private void runLocked(String key, Runnable work) {
    RLock lock = client.getLock(key);
    lock.lock();
    try {
      work.run();
    } finally {
      lock.unlock();
    }
  }

  @Override
  public Caller caller(List<String> keys, long owner) {
    if (callerType.isPermit()) {
      return new PermitCaller(createSemaphore(keys.get(0), callerType.permits()));
    }
    RLockReactive[] locks =
        keys.stream().map(key -> lock(callerType, key)).toArray(RLockReactive[]::new);
    return new RedissonCaller(locks.length == 1 ? locks[0] : reactive.getMultiLock(locks), owner);
  }

  /** Nests the locks of several keys in key order. */
  @Override
  public Mono<?> withLock(LockType type, List<String> keys, long owner, Mono<?> body) {
    if (keys.isEmpty()) {
      return body;
    }
    String key = keys.get(0);
    Mono<?> inner = withLock(type, keys.subList(1, keys.size()), owner, body);
    if (type.isPermit()) {
      return new PermitCaller(
              semaphores.computeIfAbsent(key, name -> createSemaphore(name, type.permits())))
          .around(inner);
    }
    RLockReactive lock = cachedLocks.computeIfAbsent(type + key, name -> lock(type, key));
    return Mono.usingWhen(lock.lock(owner).thenReturn(owner), held -> inner, lock::unlock);
  }

  private RLockReactive lock(LockType type, String key) {
    return switch (type) {
      case FENCED -> reactive.getFencedLock(key);
      case FAIR -> reactive.getFairLock(key);
      case READ -> reactive.getReadWriteLock(key).readLock();
      case WRITE -> reactive.getReadWriteLock(key).writeLock();
      default -> reactive.getLock(key);
    };
  }

  private Mono<RPermitExpirableSemaphoreReactive> createSemaphore(String key, int permits) {
    RPermitExpirableSemaphoreReactive semaphore = reactive.getPermitExpirableSemaphore(key);
    return semaphore.trySetPermits(permits).thenReturn(semaphore).cache();
  }

  @Override
  public void close() {
    client.shutdown();
  }

  private record PermitCaller(Mono<RPermitExpirableSemaphoreReactive> semaphore) implements Caller {

    Mono<?> around(Mono<?> body) {
      return semaphore.flatMap(
          permits ->
              Mono.usingWhen(
                  permits.acquire(PERMIT_TTL_SECONDS, TimeUnit.SECONDS),
                  permit -> body,
                  permits::release));
    }

    @Override
    public Mono<?> acquireAndRelease(Runnable whileHeld) {
      return around(Mono.fromRunnable(whileHeld));
    }

    @Override
    public Mono<Mono<?>> acquire() {
      return semaphore.flatMap(
          permits -> permits.acquire(PERMIT_TTL_SECONDS, TimeUnit.SECONDS).map(permits::release));
    }

    @Override
    public Mono<?> hold(Runnable whenHeld) {
      throw new UnsupportedOperationException("Redisson does not refresh permits");
    }
  }

  private record RedissonCaller(RLockReactive lock, long owner) implements Caller {

    @Override
    public Mono<?> acquireAndRelease(Runnable whileHeld) {
      return lock.lock(owner)
          .then(
              Mono.defer(
                  () -> {
                    whileHeld.run();
                    return lock.unlock(owner);
                  }));
    }

    @Override
    public Mono<Mono<?>> acquire() {
      return lock.lock(owner).thenReturn(lock.unlock(owner));
    }

    @Override
    public Mono<?> hold(Runnable whenHeld) {
      return Mono.usingWhen(
          lock.lock(owner).thenReturn(owner),
          held -> {
            whenHeld.run();
            return Mono.never();
          },
          lock::unlock);
    }
  }
}
