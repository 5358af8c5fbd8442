// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.adapter.JobKeys;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeSet;
import reactor.core.publisher.Mono;

/**
 * The state of one job, as three locks beside the job's own: the record of its latest run, a pause,
 * and a marker that a living run refreshes. The first two have the same owner token everywhere, so
 * that each instance can replace their metadata.
 */
public final class JobStore {

  private static final String OWNER = "monolock-job-state-key";
  private static final String UNTIL_RESUMED = "until resumed";
  private static final Duration LONGEST_MARKER_TTL = Duration.ofSeconds(30);

  private final ReactiveLocker locker;
  private final String recordKey;
  private final String pauseKey;
  private final String markerKey;
  private final Duration longest;

  /** Fails with an IllegalArgumentException if the keys are invalid. */
  public JobStore(ReactiveLocker locker, Collection<String> keys, String name) {
    Objects.requireNonNull(locker.tryAcquire(keys, options(Duration.ofMillis(10))));
    String stem = String.join(",", new TreeSet<>(keys)) + "#" + name;
    this.locker = locker;
    this.recordKey = stem + "#record" + JobKeys.SUFFIX;
    this.pauseKey = stem + "#pause" + JobKeys.SUFFIX;
    this.markerKey = stem + "#running" + JobKeys.SUFFIX;
    this.longest = longestTtl(locker, markerKey);
  }

  /** A store can limit the TTL, as a quorum does. A locker validates it without a command. */
  public static Duration longestTtl(ReactiveLocker locker, String key) {
    long accepted = 10;
    long refused = JobTrigger.LONGEST.toMillis() + 1;
    for (long ttl = refused - 1; ttl > accepted; ttl = (accepted + refused) / 2) {
      try {
        Objects.requireNonNull(locker.tryAcquire(key, options(Duration.ofMillis(ttl))));
        accepted = ttl;
      } catch (IllegalArgumentException tooLong) {
        refused = ttl;
      }
    }
    return Duration.ofMillis(accepted);
  }

  /** Returns the longest time for which the store keeps a record or a pause. */
  public Duration longest() {
    return longest;
  }

  ReactiveLocker locker() {
    return locker;
  }

  /** Reads the record, which has no fields if the job has not run. */
  public Mono<JobRecord> record() {
    return locker
        .inspect(recordKey)
        .map(it -> JobRecord.parse(it.metadata().orElse(""), it.remaining().orElse(Duration.ZERO)))
        .defaultIfEmpty(JobRecord.NONE);
  }

  Mono<Void> write(JobRecord record, Duration ttl) {
    return put(recordKey, record.with("ttl", ttl.toMillis()).format(), ttl);
  }

  /** Marks a run as alive, or completes empty if another one is. The caller refreshes the lock. */
  Mono<Lock> mark(String run, Duration ttl) {
    return locker.tryAcquire(
        markerKey,
        options(JobTrigger.shorter(ttl, LONGEST_MARKER_TTL))
            .maxHold(JobTrigger.LONGEST)
            .metadata(markOf(run)));
  }

  /** Returns whether that run has the marker. */
  public Mono<Boolean> isAlive(String run) {
    return locker
        .inspect(markerKey)
        .filter(it -> it.metadata().equals(Optional.of(markOf(run))))
        .hasElement();
  }

  private static String markOf(String run) {
    return " run=" + run;
  }

  /** Pauses the job for that time, or else until it is resumed. */
  public Mono<Void> pause(Optional<Duration> time) {
    return put(pauseKey, time.isPresent() ? "timed" : UNTIL_RESUMED, time.orElse(longest));
  }

  /** Emits the rest of a timed pause, no time for another pause, and nothing without one. */
  public Mono<Optional<Duration>> pause() {
    return locker
        .inspect(pauseKey)
        .map(it -> it.remaining().filter(any -> !it.metadata().equals(Optional.of(UNTIL_RESUMED))));
  }

  /** Attaches instead of acquiring, which would bring back a pause that has just ended. */
  Mono<Void> renewPause() {
    return release(options(longest).holdAtLeast(longest));
  }

  /** Ends a pause. */
  public Mono<Void> resume() {
    return release(options(JobTrigger.shorter(longest, LONGEST_MARKER_TTL)));
  }

  private Mono<Void> release(LockOptions ofPause) {
    return locker.attach(List.of(pauseKey), OWNER, ofPause).flatMapMany(Lock::release).then();
  }

  private Mono<Void> put(String key, String text, Duration ttl) {
    LockOptions kept = options(ttl).holdAtLeast(ttl).token(OWNER).metadata(text);
    return locker.acquire(key, kept.waitAtMost(Duration.ZERO)).flatMapMany(Lock::release).then();
  }

  private static LockOptions options(Duration ttl) {
    return LockOptions.of(ttl).holdUntilCommit(false);
  }
}
