// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop;

import java.util.List;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * Settings of {@link Buyers}.
 *
 * @param buyers the number of buyers; with zero, the shop runs until it is stopped
 * @param hurried the fraction that disconnect early, from 0 to 1
 * @param shops the base URLs of the target instances; by default this instance
 */
@ConfigurationProperties("crowd")
public record CrowdSettings(
    @DefaultValue("0") int buyers,
    @DefaultValue("0.2") double hurried,
    @DefaultValue List<String> shops) {}
