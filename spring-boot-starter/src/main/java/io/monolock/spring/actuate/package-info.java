// SPDX-License-Identifier: Apache-2.0
/**
 * Actuator support. {@link io.monolock.spring.actuate.HealthAutoConfiguration} reports the health
 * of lock stores, and {@link io.monolock.spring.actuate.EndpointAutoConfiguration} provides the
 * {@code locks} endpoint.
 */
@NullMarked
package io.monolock.spring.actuate;

import org.jspecify.annotations.NullMarked;
