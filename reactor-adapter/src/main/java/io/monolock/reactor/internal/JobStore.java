// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.Text;
import io.monolock.internal.adapter.JobKeys;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.ThreadLocalRandom;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/**
 * The state of one job, as three locks beside the job's own: the record of its latest run, a pause,
 * and a marker that a living run refreshes. The first two have the same owner token everywhere, so
 * that each instance can replace their metadata. They are never deleted or given a short TTL,
 * because a repeated release could do that to a later value.
 */
public final class JobStore {

  private static final String OWNER = "monolock-job-state-key";
  private static final String UNTIL_RESUMED = "resume";
  private static final String MARK = " run=";
  private static final Duration LONGEST_MARKER_TTL = Duration.ofSeconds(30);

  private final ReactiveLocker locker;
  private final String stem;
  private final String recordKey;
  private final String pauseKey;
  private final String markerKey;
  private final Duration longest;

  /** Fails with an IllegalArgumentException if the keys are invalid. */
  public JobStore(ReactiveLocker locker, Collection<String> keys, String name) {
    Objects.requireNonNull(locker.tryAcquire(keys, options(Duration.ofMillis(10))));
    this.stem = String.join(",", new TreeSet<>(keys)) + "#" + name;
    this.locker = locker;
    this.recordKey = stem + JobKeys.RECORD;
    this.pauseKey = stem + JobKeys.PAUSE;
    this.markerKey = stem + JobKeys.RUNNING;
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
    return read(recordKey);
  }

  Mono<Void> write(JobRecord stored, JobRecord record, Duration ttl) {
    return put(recordKey, stored, record, ttl);
  }

  /** Marks a run as alive, or completes empty if another one is. The caller refreshes the lock. */
  Mono<Lock> mark(String run, Duration ttl) {
    return locker.tryAcquire(
        markerKey,
        options(JobTrigger.shorter(ttl, LONGEST_MARKER_TTL))
            .maxHold(JobTrigger.LONGEST)
            .metadata(MARK + run));
  }

  /** Emits the ID of the run that has the marker, if there is one. */
  public Mono<String> markedRun() {
    return locker.inspect(markerKey).map(it -> it.metadata().orElse("").replace(MARK, ""));
  }

  /** Pauses the job for that time, or else until it is resumed. A time of zero resumes it. */
  public Mono<Void> pause(Optional<Duration> time) {
    Object length = time.<Object>map(Duration::toMillis).orElse(UNTIL_RESUMED);
    return read(pauseKey)
        .flatMapMany(stored -> put(pauseKey, stored, JobRecord.NONE.with("pause", length), longest))
        .then();
  }

  /** Emits the rest of a timed pause, no time for another pause, and nothing without one. */
  public Mono<Optional<Duration>> pause() {
    return read(pauseKey)
        .map(
            it ->
                it.text("pause").equals(Optional.of(UNTIL_RESUMED))
                    ? Optional.<Duration>empty()
                    : Optional.of(Duration.ofMillis(it.number("pause").orElse(0L)).minus(it.age())))
        .filter(rest -> rest.isEmpty() || rest.get().compareTo(Duration.ZERO) > 0);
  }

  /** Renews a pause until further notice. A write could bring it back just after its end. */
  Mono<Void> renewPause(Optional<Duration> rest) {
    return Mono.just(rest)
        .filter(Optional::isEmpty)
        .flatMapMany(
            any -> locker.attach(List.of(pauseKey), OWNER, options(longest).holdAtLeast(longest)))
        .flatMap(Lock::release)
        .then()
        .onErrorComplete();
  }

  private Mono<JobRecord> read(String key) {
    return locker
        .inspect(key)
        .map(it -> JobRecord.parse(it.metadata().orElse(""), it.remaining().orElse(Duration.ZERO)))
        .defaultIfEmpty(JobRecord.NONE);
  }

  private Mono<Void> put(String key, JobRecord stored, JobRecord value, Duration ttl) {
    String text =
        value
            .with("ttl", ttl.toMillis())
            .formatAfter(stored, Schedulers.parallel().now(MILLISECONDS));
    LockOptions kept = options(ttl).holdAtLeast(ttl).token(OWNER).metadata(text);
    return locker.acquire(key, kept.waitAtMost(Duration.ZERO)).flatMapMany(Lock::release).then();
  }

  /** Returns a random ID. A UUID would read from a source that can block. */
  public static String newId() {
    return Long.toHexString(ThreadLocalRandom.current().nextLong());
  }

  @Override
  public String toString() {
    return Text.shown(List.of(stem));
  }

  private static LockOptions options(Duration ttl) {
    return LockOptions.of(ttl).holdUntilCommit(false);
  }
}
