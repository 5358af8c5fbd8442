// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import reactor.core.publisher.Mono;

/** A store whose calls can be made to fail, reply late or never reply. */
final class FaultyStore extends DelegatingLockStore {

  /** The fault that is applied to a call. */
  interface Fault {
    <T> Mono<T> apply(Mono<T> call);
  }

  volatile Fault onAcquire = works();
  volatile Fault onExtend = works();
  volatile Fault onRelease = works();

  FaultyStore(LockStore store) {
    super(store);
  }

  /** Faults apply only to exclusive locks. */
  @Override
  public LockStore in(Mode mode) {
    return mode.equals(Mode.EXCLUSIVE) ? this : store.in(mode);
  }

  static Fault works() {
    return new Fault() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        return call;
      }
    };
  }

  /** The call fails without being executed. */
  static Fault fails(StoreProblem.Reason reason, boolean isTransient) {
    return new Fault() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        return Mono.error(() -> new StoreFailure(reason, isTransient, reason + " by test", null));
      }
    };
  }

  /** The call is executed, and replies when the gate completes. */
  static Fault repliesAfter(Mono<?> gate) {
    return new Fault() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        return call.delayUntil(any -> gate);
      }
    };
  }

  /** The call is not executed and never replies. */
  static Fault neverReplies() {
    return new Fault() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        return Mono.never();
      }
    };
  }

  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    return Mono.defer(() -> onAcquire.apply(super.acquire(request)));
  }

  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    return Mono.defer(() -> onExtend.apply(super.extend(request)));
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    return Mono.defer(() -> onRelease.apply(super.release(request)));
  }
}
