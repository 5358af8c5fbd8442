// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.simulation.Instance;
import io.monolock.simulation.world.Entry;
import io.monolock.simulation.world.Server;
import io.monolock.store.LockKeys;
import io.monolock.store.Mode;
import java.util.Map;

/** A lock that was delivered to a caller. */
public final class Handle {

  final Lock lock;
  final Call call;
  final LockKeys keys;
  final String token;
  final TokenHistory history;

  /** Whether the caller supplied the token, and so may also use it elsewhere. */
  final boolean isTokenSupplied;

  /** The maximum number of concurrent holders, as its caller specified it. */
  final int permits;

  final int weight;

  final long deliveredAt;
  final long grantedAt;

  /** When its token first got the keys. A later command may have been granted them again. */
  final long takenAt;

  /** The position of its grant among all grants. */
  final long grantedOrder;

  private final Map<String, Long> grantedOrderByKey;

  boolean released;
  long releaseRequestedAt;
  boolean wasValidAtRelease;

  /** The time that its first release asked to keep the keys for, in nanoseconds. */
  long keepFor;

  /** Whether its token was passed on, after which it excuses nothing. */
  boolean isDetached;

  /** When it was first seen to be invalid; 0 until then. */
  long invalidSince;

  /** Records a lock that was just delivered. */
  Handle(Lock lock, String token, Call call, TokenHistory history) {
    this.lock = lock;
    this.call = call;
    this.keys = LockKeys.of(lock.keys());
    this.token = token;
    this.history = history;
    this.deliveredAt = call.instance.process().world().now();
    this.grantedAt = history.grantedAt;
    this.takenAt = history.freshlyGrantedAt;
    this.grantedOrder = history.grantedOrder;
    this.grantedOrderByKey = Map.copyOf(history.grantedOrderByKey);
    this.permits = call.options.permits();
    this.weight = call.options.weight();
    this.isTokenSupplied = call.options.token().isPresent() || call.kind == Call.Kind.ATTACH;
  }

  public Lock lock() {
    return lock;
  }

  public LockOptions options() {
    return call.options;
  }

  /** Returns the mode in which it was acquired. */
  public Mode mode() {
    return new Mode(permits, call.options.fair());
  }

  /** Returns the instance that acquired it. */
  public Instance instance() {
    return call.instance;
  }

  /** Returns the time from which a server's data loss can affect this lock. */
  long since() {
    return Math.min(call.requestedAt, grantedAt);
  }

  /** Returns whether it got a key before another handle did. */
  boolean gotBefore(Handle other, String key) {
    return grantedOrder(key) < other.grantedOrder(key);
  }

  /** A supplied token may have got the key in any grant, so its last one counts. */
  private long grantedOrder(String key) {
    return isTokenSupplied ? grantedOrder : grantedOrderByKey.getOrDefault(key, grantedOrder);
  }

  boolean isStoredOn(Server server, String key) {
    Entry entry = server.data().get(key);
    return entry != null && entry.isHeldBy(token, permits > 1);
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

  /** Returns whether a call that is unaware of this handle may have freed its keys. */
  boolean wasReleasedElsewhere() {
    return (isTokenSupplied && history.releasedLate)
        || history.releasedIn.stream().anyMatch(instance -> !instance.equals(call.instance))
        || history.freedBy.stream().anyMatch(process -> process != call.instance.process())
        || history.handles.stream().anyMatch(other -> other.isClosingInOtherInstanceThan(this));
  }

  private boolean isClosingInOtherInstanceThan(Handle other) {
    return !isDetached && call.instance.isClosing() && !call.instance.equals(other.call.instance);
  }

  @Override
  public String toString() {
    return token.substring(0, 4) + " on " + keys + " in " + call.instance;
  }
}
