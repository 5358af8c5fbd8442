// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import io.monolock.redis.command.KeyNames;
import io.monolock.redis.locks.ScriptStore;
import io.monolock.redis.waiting.WakeUps;
import io.monolock.store.DelegatingLockStore;
import io.monolock.store.Extension;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.Transfer;
import io.monolock.store.Turn;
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
  public Mono<Boolean> extend(LockKeys keys, String token, Duration ttl) {
    return store
        .extend(keys, token, ttl)
        .doFirst(() -> transport.onExtension(keys, token, ttl, mode));
  }

  @Override
  public Flux<Extension.Result> extendAll(List<Extension> extensions) {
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
  public Mono<Grant> acquire(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced, Turn turn) {
    return store.acquire(keys, token, metadata, ttl, fenced, turn);
  }

  @Override
  public Mono<Transfer> transfer(
      LockKeys keys, String from, String to, String metadata, Duration ttl, boolean fenced) {
    return capabilities.transfers
        ? store.transfer(keys, from, to, metadata, ttl, fenced)
        : super.transfer(keys, from, to, metadata, ttl, fenced);
  }

  @Override
  public Mono<Transfer> transfer(
      LockKeys keys,
      String from,
      String to,
      String metadata,
      Duration ttl,
      boolean fenced,
      Turn next) {
    return capabilities.transfers
        ? store.transfer(keys, from, to, metadata, ttl, fenced, next)
        : super.transfer(keys, from, to, metadata, ttl, fenced, next);
  }

  @Override
  public Mono<Grant> park(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced) {
    return store.park(keys, token, metadata, ttl, fenced);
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
