// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.Lock;
import io.monolock.simulation.Instance;
import io.monolock.store.LockKeys;
import io.monolock.store.Mode;
import java.util.Map;

/** A lock in a caller's hand. */
public final class Handle {

  final Lock lock;
  final Call call;
  final LockKeys keys;
  final String token;
  final TokenFacts facts;

  /** The token was given by its user, who may use it elsewhere, too. */
  final boolean isUsers;

  /** How many may hold its keys at a time, as its caller sees it. */
  final int permits;

  final int weight;

  final long deliveredAt;
  final long grantedAt;

  /** Since when its token has the keys, which another command may have been granted again. */
  final long takenAt;

  /** Before which others it was granted. */
  final long grantedOrder;

  private final Map<String, Long> grantedOrderByKey;

  boolean released;
  long releaseAskedAt;

  /** When it was first seen to be invalid, 0 before. */
  long invalidSince;

  /** One that was just delivered. */
  Handle(Lock lock, String token, Call call, TokenFacts facts) {
    this.lock = lock;
    this.call = call;
    this.keys = LockKeys.of(lock.keys());
    this.token = token;
    this.facts = facts;
    this.deliveredAt = call.instance.process().world().now();
    this.grantedAt = facts.grantedAt;
    this.takenAt = facts.freshlyGrantedAt;
    this.grantedOrder = facts.grantedOrder;
    this.grantedOrderByKey = Map.copyOf(facts.grantedOrderByKey);
    this.permits = call.options.permits();
    this.weight = call.options.weight();
    this.isUsers = call.options.token().isPresent() || call.kind == Call.Kind.ATTACH;
  }

  /** The lock. */
  public Lock lock() {
    return lock;
  }

  /** In which mode it was acquired. */
  public Mode mode() {
    return new Mode(permits, call.options.fair());
  }

  /** Where it was acquired. */
  public Instance instance() {
    return call.instance;
  }

  /** From when on a server that forgets its keys forgets this lock. */
  long since() {
    return Math.min(call.askedAt, grantedAt);
  }

  /** Returns whether it got a key before another handle did. */
  boolean gotBefore(Handle other, String key) {
    return grantedOrder(key) < other.grantedOrder(key);
  }

  /** A supplied token may have got the key in any grant, so its last one counts. */
  private long grantedOrder(String key) {
    return isUsers ? grantedOrder : grantedOrderByKey.getOrDefault(key, grantedOrder);
  }

  boolean sharesWith(Handle other) {
    return permits > 1 && other.permits > 1;
  }

  boolean hasValid(String key) {
    return keys.asSet().contains(key) && isValid();
  }

  boolean isValid() {
    return !call.instance.process().isDead() && lock.isValid();
  }

  /** Whether a call that knows nothing of this handle may have freed its keys. */
  boolean wasReleasedElsewhere() {
    return (isUsers && facts.releasedLate)
        || facts.releasedIn.stream().anyMatch(in -> !in.equals(call.instance))
        || facts.freedBy.stream().anyMatch(by -> by != call.instance.process())
        || facts.handles.stream().anyMatch(other -> other.isBeingClosedBeside(this));
  }

  private boolean isBeingClosedBeside(Handle other) {
    return call.instance.isClosing() && !call.instance.equals(other.call.instance);
  }

  @Override
  public String toString() {
    return token.substring(0, 4) + " on " + keys + " in " + call.instance;
  }
}
