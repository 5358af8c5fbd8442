// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import io.micrometer.common.KeyValue;
import io.micrometer.observation.Observation;
import io.monolock.LockMode;
import java.util.Set;

/** The lock details available to observation handlers and conventions. */
public final class LockObservationContext extends Observation.Context {

  private final LockObservationDocumentation observation;
  private final Set<String> keys;
  private final String keyGroup;
  private final LockMode mode;
  private final boolean showsKeys;
  private volatile String outcome = KeyValue.NONE_VALUE;
  private volatile String reason = KeyValue.NONE_VALUE;

  LockObservationContext(
      LockObservationDocumentation observation,
      Set<String> keys,
      String keyGroup,
      LockMode mode,
      boolean showsKeys) {
    this.observation = observation;
    this.keys = keys;
    this.keyGroup = keyGroup;
    this.mode = mode;
    this.showsKeys = showsKeys;
  }

  void ended(String outcome, String reason) {
    this.outcome = outcome;
    this.reason = reason;
  }

  /**
   * Returns the type of this observation.
   *
   * @return acquiring or holding
   */
  public LockObservationDocumentation observation() {
    return observation;
  }

  /**
   * Returns the lock's keys. Check {@link #showsKeys} before publishing them.
   *
   * @return an immutable, sorted set
   */
  public Set<String> keys() {
    return keys;
  }

  /**
   * Returns the key group.
   *
   * @return the value of the {@code key.group} tag
   */
  public String keyGroup() {
    return keyGroup;
  }

  /**
   * Returns the lock mode.
   *
   * @return exclusive, shared or permit
   */
  public LockMode mode() {
    return mode;
  }

  /**
   * Returns whether the keys may be published.
   *
   * @return the value of {@link MicrometerLockObserver.Builder#showKeys}
   */
  public boolean showsKeys() {
    return showsKeys;
  }

  /**
   * Returns the outcome.
   *
   * @return the value of the {@code outcome} tag, or {@code none} while the observation is running
   */
  public String outcome() {
    return outcome;
  }

  /**
   * Returns the reason for a store error or lost lock.
   *
   * @return the value of the {@code reason} tag, or {@code none}
   */
  public String reason() {
    return reason;
  }
}
