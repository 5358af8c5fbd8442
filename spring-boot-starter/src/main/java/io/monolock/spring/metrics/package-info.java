// SPDX-License-Identifier: Apache-2.0
/**
 * Micrometer meters and observations for locks. See {@link
 * io.monolock.spring.metrics.MetricsAutoConfiguration}.
 */
@NullMarked
package io.monolock.spring.metrics;

import org.jspecify.annotations.NullMarked;
