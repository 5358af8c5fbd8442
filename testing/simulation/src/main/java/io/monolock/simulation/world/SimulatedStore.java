// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.redis.command.KeyNames;
import io.monolock.redis.locks.ScriptStore;
import io.monolock.redis.waiting.WakeUps;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.Transfer;
import java.time.Duration;
import java.util.List;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** The production script and waiting classes of the Redis store, on a simulated link. */
public final class SimulatedStore extends DelegatingLockStore {

  /**
   * The features and behaviors that differ between stores.
   *
   * @param pushes whether the server can push notifications
   * @param transfers whether a handoff takes a single command
   * @param isReplicated whether a grant counts only once a replica has it
   * @param closesSilently whether calls in flight never terminate when the store closes
   * @param partitions whether each key is in a different hash slot
   */
  public record Capabilities(
      boolean pushes,
      boolean transfers,
      boolean isReplicated,
      boolean closesSilently,
      boolean partitions) {}

  private final SimulatedTransport transport;
  private final Capabilities capabilities;
  private final Mode mode;

  private SimulatedStore(
      LockStore store, SimulatedTransport transport, Capabilities capabilities, Mode mode) {
    super(store);
    this.transport = transport;
    this.capabilities = capabilities;
    this.mode = mode;
  }

  /** Creates a store that has sent nothing yet. */
  public static SimulatedStore on(Link link, Capabilities capabilities, boolean parks) {
    WakeUps wakeUps = new WakeUps();
    SimulatedTransport transport = new SimulatedTransport(link, capabilities, wakeUps);
    LockStore store =
        new ScriptStore(transport, wakeUps, new KeyNames("", false), link.process.timer(), parks);
    return new SimulatedStore(store, transport, capabilities, Mode.EXCLUSIVE);
  }

  @Override
  public List<LockKeys> partition(LockKeys keys) {
    return capabilities.partitions
        ? keys.asList().stream().map(LockKeys::of).toList()
        : List.of(keys);
  }

  @Override
  public LockStore in(Mode other) {
    return new SimulatedStore(store.in(other), transport, capabilities, other);
  }

  @Override
  public LockStore weighted(int weight) {
    return new SimulatedStore(store.weighted(weight), transport, capabilities, mode);
  }

  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    return store
        .extend(request)
        .doFirst(() -> transport.onExtension(request.keys(), request.token(), request.ttl(), mode));
  }

  @Override
  public Flux<ExtendRequest.Result> extendAll(List<ExtendRequest> extensions) {
    return store
        .extendAll(extensions)
        .doFirst(
            () ->
                extensions.forEach(
                    extension ->
                        transport.onExtension(
                            extension.keys(), extension.token(), extension.ttl(), mode)));
  }

  @Override
  public Mono<Transfer> transfer(String from, AcquireRequest request) {
    return capabilities.transfers ? store.transfer(from, request) : super.transfer(from, request);
  }

  @Override
  public Mono<Grant> park(AcquireRequest request) {
    return store.park(request);
  }

  @Override
  public Duration overdue(Duration timeout) {
    transport.overdue(timeout);
    return Duration.ZERO;
  }

  @Override
  public Mono<Void> close() {
    return Mono.fromRunnable(transport::close);
  }
}
