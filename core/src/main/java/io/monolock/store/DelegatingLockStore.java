// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import java.time.Duration;
import java.util.List;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * A base class for decorators that must see each acquisition, extension and release in one method,
 * for example to inject faults. Other decorators should extend {@link ForwardingLockStore}.
 *
 * <p>Methods that would bypass a subclass's overrides are not forwarded and keep the defaults of
 * {@link LockStore}: {@code transfer} calls this object's {@code release} and {@code acquire}, the
 * queued {@code acquire} ignores its {@link Turn}, {@code park} does nothing, {@code extendAll}
 * calls this object's {@code extend}, and {@link #in} supports only non-fair exclusive locks,
 * without {@linkplain #weighted weights}. Override these methods to retain the delegate's features,
 * for example with {@code return new Measured(store.in(mode))}.
 */
public abstract class DelegatingLockStore implements LockStore {

  /** The delegate. */
  protected final LockStore store;

  /**
   * Creates a decorator.
   *
   * @param store the delegate
   */
  protected DelegatingLockStore(LockStore store) {
    this.store = store;
  }

  @Override
  public List<LockKeys> partition(LockKeys keys) {
    return store.partition(keys);
  }

  @Override
  public boolean sharesNamespace() {
    return store.sharesNamespace();
  }

  @Override
  public void check(LockKeys keys, Duration longest, boolean fenced) {
    store.check(keys, longest, fenced);
  }

  @Override
  public Mono<Grant> acquire(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced) {
    return store.acquire(keys, token, metadata, ttl, fenced);
  }

  @Override
  public Mono<Void> leave(LockKeys keys, String token) {
    return store.leave(keys, token);
  }

  @Override
  public Mono<Boolean> extend(LockKeys keys, String token, Duration ttl) {
    return store.extend(keys, token, ttl);
  }

  @Override
  public Mono<Boolean> release(LockKeys keys, String token, Duration keepFor) {
    return store.release(keys, token, keepFor);
  }

  @Override
  public Mono<Duration> remaining(LockKeys keys, String token) {
    return store.remaining(keys, token);
  }

  @Override
  public Mono<Boolean> raiseFence(LockKeys keys, String token, long number) {
    return store.raiseFence(keys, token, number);
  }

  @Override
  public void becomeMember() {
    store.becomeMember();
  }

  @Override
  public Mono<Void> declareNew() {
    return store.declareNew();
  }

  @Override
  public Mono<Holder> inspect(String key) {
    return store.inspect(key);
  }

  @Override
  public Flux<Holder> holders(String key) {
    return store.holders(key);
  }

  @Override
  public Flux<LockInfo> list(String prefix) {
    return store.list(prefix);
  }

  @Override
  public Mono<LockInfo> describe(String key) {
    return store.describe(key);
  }

  @Override
  public Mono<Boolean> forceRelease(String key) {
    return store.forceRelease(key);
  }

  @Override
  public Flux<LockKeys> wakeUps(LockKeys keys) {
    return store.wakeUps(keys);
  }

  @Override
  public Flux<String> primaryChanges() {
    return store.primaryChanges();
  }

  @Override
  public Flux<String> warnings() {
    return store.warnings();
  }

  @Override
  public Mono<StoreHealth> health() {
    return store.health();
  }

  @Override
  public boolean areReplicasLagging(LockKeys keys) {
    return store.areReplicasLagging(keys);
  }

  @Override
  public void useCommandTimeout(Duration timeout) {
    store.useCommandTimeout(timeout);
  }

  @Override
  public Duration overdue(Duration timeout) {
    return store.overdue(timeout);
  }

  @Override
  public Mono<Void> close() {
    return store.close();
  }
}
