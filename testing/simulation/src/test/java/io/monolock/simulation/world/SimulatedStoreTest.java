// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import io.monolock.simulation.redis.LuaAvailable;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Holder;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.LockStoreContract;
import io.monolock.store.Mode;
import io.monolock.store.PermitsContract;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.SharingContract;
import io.monolock.store.Transfer;
import io.monolock.store.TurnsContract;
import io.monolock.store.WeightsContract;
import java.time.Duration;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/** Runs the store contracts against the simulated server, with virtual time following real time. */
@ExtendWith(LuaAvailable.class)
class SimulatedStoreTest
    implements LockStoreContract, SharingContract, PermitsContract, TurnsContract, WeightsContract {

  private static final Link.Latency LATENCY = new Link.Latency(10_000, 100_000, 0, 1, false);

  private final Scheduler thread = Schedulers.newSingle("world");
  private final AtomicReference<Throwable> thrown = new AtomicReference<>();
  private final World world = new World(false, thrown::set);
  private final LockStore store = new SingleThreadStore(store(world), thread);

  private static LockStore store(World world) {
    SplittableRandom random = new SplittableRandom(1);
    SimulatedProcess process = new SimulatedProcess(world, "p1", 1, 0, random.split());
    StoreListener storeListener = new StoreListener() {};
    Server server = new Server(world, storeListener, "server1", 1, random.split());
    Link link = new Link(world, process, server, storeListener, LATENCY, random.split());
    return SimulatedStore.on(
        link, new SimulatedStore.Capabilities(true, true, false, false, false), true);
  }

  @Override
  public LockStore store() {
    return store;
  }

  @BeforeEach
  void startAdvancingTime() {
    long begin = System.nanoTime();
    var unused =
        thread.schedulePeriodically(
            () -> world.runUntil(System.nanoTime() - begin), 0, 500, TimeUnit.MICROSECONDS);
  }

  @AfterEach
  void stopAndRethrowEventFailure() {
    thread.dispose();
    if (thrown.get() != null) {
      throw new AssertionError(thrown.get());
    }
  }

  /** Makes all calls on the thread that runs the world. */
  private record SingleThreadStore(LockStore store, Scheduler thread) implements LockStore {

    @Override
    public LockStore in(Mode mode) {
      return new SingleThreadStore(store.in(mode), thread);
    }

    @Override
    public LockStore weighted(int weight) {
      return new SingleThreadStore(store.weighted(weight), thread);
    }

    private <T> Mono<T> on(Mono<T> call) {
      return call.subscribeOn(thread);
    }

    @Override
    public Mono<Grant> acquire(AcquireRequest request) {
      return on(store.acquire(request));
    }

    @Override
    public Mono<Void> leave(LockKeys keys, String token) {
      return on(store.leave(keys, token));
    }

    @Override
    public Mono<Transfer> transfer(String from, AcquireRequest request) {
      return on(store.transfer(from, request));
    }

    @Override
    public Mono<Boolean> extend(ExtendRequest request) {
      return on(store.extend(request));
    }

    @Override
    public Mono<Boolean> release(ReleaseRequest request) {
      return on(store.release(request));
    }

    @Override
    public Mono<Duration> remaining(LockKeys keys, String token) {
      return on(store.remaining(keys, token));
    }

    @Override
    public Mono<Holder> inspect(String key) {
      return on(store.inspect(key));
    }

    @Override
    public Flux<Holder> holders(String key) {
      return store.holders(key).subscribeOn(thread);
    }

    @Override
    public Mono<Boolean> forceRelease(String key) {
      return on(store.forceRelease(key));
    }

    @Override
    public Flux<LockKeys> wakeUps(LockKeys keys, String token) {
      return store.wakeUps(keys, token).subscribeOn(thread);
    }

    @Override
    public Mono<Void> close() {
      return on(store.close());
    }
  }
}
