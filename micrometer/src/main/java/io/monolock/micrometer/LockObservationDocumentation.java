// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import io.micrometer.common.docs.KeyName;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationConvention;
import io.micrometer.observation.docs.ObservationDocumentation;

/**
 * The names, key values and events of the observations that {@link MicrometerLockObserver} creates.
 *
 * <p>The names differ from the meter names so that a handler that turns observations into timers
 * does not register conflicting meters.
 */
public enum LockObservationDocumentation implements ObservationDocumentation {

  /** Covers the time from subscription until an acquisition succeeds or fails. */
  ACQUIRING("monolock.acquiring", "acquire lock"),

  /** Covers the time from the grant of a lock until it is released or lost. */
  HOLDING("monolock.holding", "hold lock");

  /** Low-cardinality key names. Their values match the meter tags of the same name. */
  public enum LowCardinality implements KeyName {
    /** The key group. */
    KEY_GROUP("key.group"),
    /** The lock mode. */
    MODE("mode"),
    /** The outcome, or {@code none} while the observation is running. */
    OUTCOME("outcome"),
    /** The reason for a store error or lost lock, otherwise {@code none}. */
    REASON("reason");

    private final String text;

    LowCardinality(String text) {
      this.text = text;
    }

    @Override
    public String asString() {
      return text;
    }
  }

  /** High-cardinality key names. */
  public enum HighCardinality implements KeyName {
    /**
     * The comma-separated lock keys, if {@link MicrometerLockObserver.Builder#showKeys} is enabled.
     */
    KEYS("monolock.keys");

    private final String text;

    HighCardinality(String text) {
      this.text = text;
    }

    @Override
    public String asString() {
      return text;
    }
  }

  /** Events during an observation. */
  public enum Event implements Observation.Event {
    /** The acquisition started waiting. */
    CONTENDED("contended"),
    /** A refresh failed and will be retried. */
    REFRESH_FAILED("refresh.failed");

    private final String text;

    Event(String text) {
      this.text = text;
    }

    @Override
    public String getName() {
      return text;
    }
  }

  /** The name of the meters that a handler may create for the observation. */
  final String technicalName;

  /** The name of the span that a handler may create for the observation. */
  final String spanName;

  LockObservationDocumentation(String technicalName, String spanName) {
    this.technicalName = technicalName;
    this.spanName = spanName;
  }

  @Override
  public Class<? extends ObservationConvention<? extends Observation.Context>>
      getDefaultConvention() {
    return LockObservationConvention.class;
  }

  @Override
  public KeyName[] getLowCardinalityKeyNames() {
    return LowCardinality.values();
  }

  @Override
  public KeyName[] getHighCardinalityKeyNames() {
    return HighCardinality.values();
  }

  @Override
  public Observation.Event[] getEvents() {
    return Event.values();
  }
}
