// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * Declares the settings of the metrics. This is not a bean, because a condition reads them.
 *
 * @param enabled Whether to record Micrometer meters and observations for locks.
 */
@ConfigurationProperties("monolock.metrics")
public record MetricsProperties(@DefaultValue("true") boolean enabled) {}
