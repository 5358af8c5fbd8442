// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import io.monolock.Lock;
import io.monolock.LockException;
import io.monolock.internal.Text;
import io.monolock.reactor.Leadership.Change;
import io.monolock.reactor.Leadership.Status;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Sinks;

/**
 * The status of an instance in the election for one key. Subscribers receive the changes serially,
 * outside the monitor. There is at most one current attempt, and only that can change the status.
 */
final class LeadershipState {

  private static final Logger LOG = LoggerFactory.getLogger(Leadership.class);

  private final String key;
  private final Queue<Change> queued = new ConcurrentLinkedQueue<>();
  private final AtomicInteger undelivered = new AtomicInteger();
  private final Sinks.Many<Change> sink =
      Sinks.many().replay().latestOrDefault(new Change(Status.IDLE, Optional.empty()));
  private Status status = Status.IDLE; // guarded by this
  private volatile @Nullable ElectionAttempt current; // written under the monitor

  LeadershipState(String key) {
    this.key = Text.escaped(key); // only used in messages
  }

  ElectionAttempt enter(ElectionAttempt attempt) {
    synchronized (this) {
      if (current != null) {
        throw new IllegalStateException(
            "whileLeader for the key "
                + key
                + " already has a subscriber. Create a Leadership with another key for other work.");
      }
      current = attempt;
    }
    changed(attempt, Status.WAITING, null);
    return attempt;
  }

  void leave(ElectionAttempt attempt) {
    changed(attempt, Status.IDLE, null);
  }

  /** Ignores a status that is unchanged, or that does not come from the current attempt. */
  @SuppressWarnings("ReferenceEquality") // attempts are compared by identity
  void changed(ElectionAttempt attempt, Status status, @Nullable LockException reason) {
    synchronized (this) {
      if (current != attempt || this.status == status) {
        return;
      }
      this.status = status;
      if (status == Status.IDLE) {
        current = null;
      }
      queued.add(new Change(status, Optional.ofNullable(reason)));
    }
    deliver();
  }

  private void deliver() {
    if (undelivered.getAndIncrement() != 0) {
      return;
    }
    do {
      Change change = queued.remove();
      log(change);
      try {
        sink.emitNext(change, Sinks.EmitFailureHandler.FAIL_FAST);
      } catch (Throwable e) {
        // Even a fatal error must not end the work or keep other subscribers from being notified.
        LOG.error("A subscriber to the leadership changes of {} failed", key, e);
      }
    } while (undelivered.decrementAndGet() != 0);
  }

  private void log(Change change) {
    if (change.status() == Status.TROUBLED) {
      LOG.warn(
          "Leader election for {} failed with a store error; retrying",
          key,
          change.reason().orElse(null));
    } else {
      LOG.info(
          "Leadership status of {} is now {}{}",
          key,
          change.status(),
          change.reason().map(reason -> ": " + reason.getMessage()).orElse(""));
    }
  }

  boolean isLeader() {
    ElectionAttempt attempt = current;
    Lock lock = attempt == null ? null : attempt.lock();
    return lock != null && lock.isValid();
  }

  Flux<Change> changes() {
    return sink.asFlux();
  }
}
