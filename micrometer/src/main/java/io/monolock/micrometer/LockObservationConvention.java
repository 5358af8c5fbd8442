// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import io.micrometer.common.KeyValues;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationConvention;
import io.monolock.micrometer.LockObservationDocumentation.HighCardinality;
import io.monolock.micrometer.LockObservationDocumentation.LowCardinality;

/**
 * Defines the name and key values of a lock observation. To customize them, override the default
 * methods and pass the convention to {@link MicrometerLockObserver.Builder#convention}, or register
 * it as a {@code GlobalObservationConvention}.
 */
public interface LockObservationConvention extends ObservationConvention<LockObservationContext> {

  /**
   * Returns the observation to which this convention applies.
   *
   * @return the observation
   */
  LockObservationDocumentation observation();

  @Override
  default boolean supportsContext(Observation.Context context) {
    return context instanceof LockObservationContext lock && lock.observation() == observation();
  }

  @Override
  default String getName() {
    return observation().technicalName;
  }

  @Override
  default String getContextualName(LockObservationContext context) {
    return observation().spanName;
  }

  @Override
  default KeyValues getLowCardinalityKeyValues(LockObservationContext context) {
    return KeyValues.of(
        LowCardinality.KEY_GROUP.withValue(context.keyGroup()),
        LowCardinality.MODE.withValue(TagValues.of(context.mode())),
        LowCardinality.OUTCOME.withValue(context.outcome()),
        LowCardinality.REASON.withValue(context.reason()));
  }

  @Override
  default KeyValues getHighCardinalityKeyValues(LockObservationContext context) {
    return context.showsKeys()
        ? KeyValues.of(HighCardinality.KEYS.withValue(String.join(",", context.keys())))
        : KeyValues.empty();
  }
}
