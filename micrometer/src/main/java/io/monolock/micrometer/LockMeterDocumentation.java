// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import io.micrometer.common.docs.KeyName;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.docs.MeterDocumentation;
import org.jspecify.annotations.Nullable;

/** The meters of {@link MicrometerLockObserver}: their names, types and tags. */
public enum LockMeterDocumentation implements MeterDocumentation {

  /** The time from subscription until an acquisition succeeds or fails. */
  WAIT("monolock.wait", Meter.Type.TIMER, Tag.GRANTED),

  /** The time from the grant of a lock until it is released or lost. */
  HOLD("monolock.hold", Meter.Type.TIMER, Tag.OUTCOME),

  /** Finished acquisitions, by outcome. */
  ACQUISITIONS("monolock.acquisitions", Meter.Type.COUNTER, Tag.OUTCOME),

  /** Acquisitions that had to wait for a holder, an earlier waiter or the store. */
  CONTENDED("monolock.contended", Meter.Type.COUNTER),

  /** Acquisitions that failed with a store error or exceeded a waiter limit, by reason. */
  STORE_TROUBLE("monolock.store.trouble", Meter.Type.COUNTER, Tag.REASON),

  /** Failed refresh attempts, by reason. Refreshes are retried until the deadline. */
  REFRESH_FAILURES("monolock.refresh.failures", Meter.Type.COUNTER, Tag.REASON),

  /** Locks that expired or lost a key before they were released, by reason. */
  LOST("monolock.lost", Meter.Type.COUNTER, Tag.REASON),

  /** Locks granted after the caller cancelled or timed out, and released in the background. */
  ABANDONED("monolock.abandoned", Meter.Type.COUNTER),

  /** The number of acquisitions currently waiting. */
  WAITING("monolock.waiting", Meter.Type.GAUGE),

  /** The number of locks currently held. */
  HELD("monolock.held", Meter.Type.GAUGE);

  /** The tags of the meters. */
  public enum Tag implements KeyName {

    /**
     * The result of the {@code keyGroup} function: {@code all} if none is set, {@code unknown} if
     * it fails, and {@code other} once {@code maxGroups} is reached.
     */
    KEY_GROUP("key.group"),

    /** The {@link io.monolock.LockMode} in lower case. */
    MODE("mode"),

    /** Whether the acquisition ended with a lock: {@code true} or {@code false}. */
    GRANTED("granted"),

    /**
     * The outcome. For an acquisition: {@code granted}, {@code refused} (busy, without waiting),
     * {@code timed_out} (busy after waiting), {@code cancelled}, {@code store_trouble} (store
     * error), {@code closed} (locker closed) or {@code failed} (error from the retry spec). For a
     * held lock: {@code released}, {@code not_ours} (no longer held at release) or {@code lost}.
     */
    OUTCOME("outcome"),

    /**
     * The {@link io.monolock.LockLostException.Reason} or {@link
     * io.monolock.store.StoreProblem.Reason} in lower case.
     */
    REASON("reason");

    private final String text;

    Tag(String text) {
      this.text = text;
    }

    @Override
    public String asString() {
      return text;
    }
  }

  private final String text;
  private final Meter.Type type;

  /** The meter's tag in addition to the group and the mode, or null if it has none. */
  private final @Nullable Tag tag;

  LockMeterDocumentation(String text, Meter.Type type) {
    this(text, type, null);
  }

  LockMeterDocumentation(String text, Meter.Type type, @Nullable Tag tag) {
    this.text = text;
    this.type = type;
    this.tag = tag;
  }

  @Override
  public String getName() {
    return text;
  }

  @Override
  public Meter.Type getType() {
    return type;
  }

  @Override
  public KeyName[] getKeyNames() {
    return tag == null
        ? new KeyName[] {Tag.KEY_GROUP, Tag.MODE}
        : new KeyName[] {Tag.KEY_GROUP, Tag.MODE, tag};
  }
}
