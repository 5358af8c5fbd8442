// SPDX-License-Identifier: Apache-2.0
/**
 * Micrometer metrics and tracing for locks.
 *
 * <p>Register a {@link io.monolock.micrometer.MicrometerLockObserver} with the locker. {@link
 * io.monolock.micrometer.LockMeterDocumentation} and {@link
 * io.monolock.micrometer.LockObservationDocumentation} list what it records. Implement {@link
 * io.monolock.micrometer.LockObservationConvention} to customize observation names and key values.
 *
 * <p>Internally, one {@code TrackedLock} per acquisition ensures that each gauge is incremented and
 * decremented exactly once, even if a release races with a loss.
 */
@NullMarked
package io.monolock.micrometer;

import org.jspecify.annotations.NullMarked;
