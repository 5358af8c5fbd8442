// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.Tags;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import io.monolock.LockLostException;
import io.monolock.LockMode;
import io.monolock.LockObserver;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.Collections;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import reactor.util.context.ContextView;

/**
 * Records lock events as Micrometer meters and, optionally, as observations for tracing.
 *
 * <pre>{@code
 * ReactiveLocker locker =
 *     ReactiveLocker.builder(store).observer(MicrometerLockObserver.create(registry)).build();
 * }</pre>
 *
 * <p>{@link LockMeterDocumentation} lists the meters. Keys are never used as tags; use {@link
 * Builder#keyGroup} to break the meters down by kind of key. {@link Builder#observations} enables
 * the observations in {@link LockObservationDocumentation}, whose parent is taken from the
 * subscriber's Reactor context.
 *
 * <p>Lockers can share an observer, and observers can share a registry. Their values are summed
 * unless each observer has distinct {@link Builder#tags}. For a lock resumed with {@code attach},
 * only losses and failed refreshes are counted, with mode {@code exclusive}.
 */
public final class MicrometerLockObserver implements LockObserver {

  private final KeyGroups groups;
  private final LockObservations observations;
  private final Map<Long, TrackedLock> locks = new ConcurrentHashMap<>();

  /** The meters of ended acquisitions for which an abandonment or a loss can still follow. */
  private final Map<Long, GroupMeters> ended = Collections.synchronizedMap(new Latest());

  private MicrometerLockObserver(KeyGroups groups, LockObservations observations) {
    this.groups = groups;
    this.observations = observations;
  }

  /**
   * Creates an observer with one key group and no observations.
   *
   * @param registry the meter registry
   * @return a new observer
   */
  public static MicrometerLockObserver create(MeterRegistry registry) {
    return builder(registry).build();
  }

  /**
   * Creates a builder for an observer.
   *
   * @param registry the meter registry
   * @return a new builder
   */
  public static Builder builder(MeterRegistry registry) {
    return new Builder(registry);
  }

  @Override
  public void asked(long id, Set<String> keys, LockOptions options, ContextView context) {
    Observation parent = observations.parent(context);
    locks.put(
        id, new TrackedLock(groups.of(keys, LockMode.of(options)), observations, keys, parent));
  }

  @Override
  public void waiting(long id, Set<String> keys) {
    TrackedLock lock = locks.get(id);
    if (lock != null) {
      lock.waiting();
    }
  }

  @Override
  public void acquired(long id, Set<String> keys, Duration waited, int attempts) {
    TrackedLock lock = locks.get(id);
    if (lock != null) {
      lock.acquired(waited);
    }
  }

  @Override
  public void notAcquired(
      long id, Set<String> keys, Duration waited, int attempts, Throwable reason) {
    TrackedLock lock = locks.remove(id);
    if (lock != null) {
      lock.notAcquired(waited, reason);
      ended.put(id, lock.meters);
    }
  }

  @Override
  public void refreshFailed(long id, Set<String> keys, Throwable reason) {
    TrackedLock lock = locks.get(id);
    meters(lock, keys)
        .refreshFailed(
            reason instanceof LockStoreException trouble
                ? trouble.reason()
                : StoreProblem.Reason.UNKNOWN_OUTCOME);
    if (lock != null) {
      lock.refreshFailed();
    }
  }

  @Override
  public void lost(long id, Set<String> keys, LockLostException.Reason reason) {
    TrackedLock lock = locks.remove(id);
    (lock != null ? lock.meters : metersOfEnded(id, keys)).lost(reason);
    if (lock != null) {
      lock.lost(reason);
    }
  }

  @Override
  public void released(long id, Set<String> keys, Duration held, boolean wasOurs) {
    TrackedLock lock = locks.remove(id);
    if (lock != null) {
      lock.released(held, wasOurs);
      if (!wasOurs) {
        ended.put(id, lock.meters);
      }
    }
  }

  @Override
  public void abandoned(long id, Set<String> keys) {
    metersOfEnded(id, keys).abandoned();
  }

  private GroupMeters metersOfEnded(long id, Set<String> keys) {
    GroupMeters meters = ended.remove(id);
    return meters != null ? meters : meters(null, keys);
  }

  private GroupMeters meters(@Nullable TrackedLock lock, Set<String> keys) {
    return lock != null ? lock.meters : groups.of(keys, LockMode.EXCLUSIVE);
  }

  /** Returns the number of acquisitions and locks that have not ended. */
  int size() {
    return locks.size();
  }

  /** Evicts the oldest entries. */
  private static final class Latest extends LinkedHashMap<Long, GroupMeters> {

    private static final long serialVersionUID = 1;
    private static final int MOST = 1_000;

    @Override
    protected boolean removeEldestEntry(Map.Entry<Long, GroupMeters> eldest) {
      return size() > MOST;
    }
  }

  /** Configures a {@link MicrometerLockObserver}. Builders are not thread-safe. */
  public static final class Builder {

    private static final int MOST_GROUPS = 100;
    private static final int MOST_GROUPS_EVER = 10_000;

    private final MeterRegistry registry;
    private final Map<LockObservationDocumentation, LockObservationConvention> conventions =
        new EnumMap<>(LockObservationDocumentation.class);
    private @Nullable Function<? super Set<String>, ? extends @Nullable String> keyGroup;
    private int maxGroups = MOST_GROUPS;
    private Tags tags = Tags.empty();
    private boolean histograms;
    private ObservationRegistry observations = ObservationRegistry.NOOP;
    private boolean showKeys;

    private Builder(MeterRegistry registry) {
      this.registry = Objects.requireNonNull(registry, "registry");
    }

    /**
     * Sets the function that derives the {@code key.group} tag, such as {@code "order"} for {@code
     * "order:42"}. By default every lock is in the group {@code all}.
     *
     * <p>The function is called once per acquisition and must not block. If it throws or returns
     * null or blank text, the group is {@code unknown} and a warning is logged once.
     *
     * @param keyGroup maps a lock's keys to one of a small number of group names
     * @return this builder
     */
    public Builder keyGroup(Function<? super Set<String>, ? extends @Nullable String> keyGroup) {
      this.keyGroup = Objects.requireNonNull(keyGroup, "keyGroup");
      return this;
    }

    /**
     * Limits the number of key groups, to bound tag cardinality. Further groups are recorded as
     * {@code other}, and a warning is logged once.
     *
     * @param most 1 to 10,000; the default is 100
     * @return this builder
     * @throws IllegalArgumentException if the value is out of range
     */
    public Builder maxGroups(int most) {
      if (most < 1 || most > MOST_GROUPS_EVER) {
        throw new IllegalArgumentException(
            "maxGroups must be between 1 and " + MOST_GROUPS_EVER + ", was " + most);
      }
      this.maxGroups = most;
      return this;
    }

    /**
     * Sets common tags for all meters, to distinguish lockers that share a registry. Use the same
     * tag keys for each locker. By default there are none.
     *
     * @param tags the tags
     * @return this builder
     */
    public Builder tags(Iterable<Tag> tags) {
      this.tags = Tags.of(tags);
      return this;
    }

    /**
     * Sets whether timers publish percentile histograms. In Prometheus, this raises the number of
     * series per group and mode from about 45 to about 400. Meter filters can override this
     * setting.
     *
     * @param on whether to publish histograms; the default is {@code false}
     * @return this builder
     */
    public Builder histograms(boolean on) {
      this.histograms = on;
      return this;
    }

    /**
     * Enables observations for acquiring and holding locks. They are disabled by default.
     *
     * @param registry the observation registry
     * @return this builder
     */
    public Builder observations(ObservationRegistry registry) {
      this.observations = Objects.requireNonNull(registry, "registry");
      return this;
    }

    /**
     * Sets a custom convention for one observation. It takes precedence over a global convention in
     * the registry and the defaults of {@link LockObservationConvention}.
     *
     * @param convention the convention
     * @return this builder
     */
    public Builder convention(LockObservationConvention convention) {
      conventions.put(convention.observation(), convention);
      return this;
    }

    /**
     * Sets whether observations include the lock keys as a high-cardinality key value. Exception
     * messages contain the keys regardless of this setting.
     *
     * @param on whether to include the keys; the default is {@code false}
     * @return this builder
     */
    public Builder showKeys(boolean on) {
      this.showKeys = on;
      return this;
    }

    /**
     * Builds the observer. Meters are registered on the first use of each group and mode. Without a
     * {@code keyGroup} function, the meters for exclusive locks are registered immediately.
     *
     * @return a new observer
     */
    public MicrometerLockObserver build() {
      Tags common = tags;
      boolean withHistograms = histograms;
      KeyGroups groups =
          new KeyGroups(
              keyGroup != null ? keyGroup : keys -> KeyGroups.ALL,
              maxGroups,
              (group, mode) -> new GroupMeters(registry, common, group, mode, withHistograms));
      if (keyGroup == null) {
        groups.of(Set.of(), LockMode.EXCLUSIVE);
      }
      return new MicrometerLockObserver(
          groups, new LockObservations(observations, conventions, showKeys));
    }
  }
}
