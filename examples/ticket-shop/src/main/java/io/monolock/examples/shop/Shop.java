// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop;

import java.time.Duration;
import org.springframework.boot.context.properties.ConfigurationProperties;

/**
 * Settings of the shop.
 *
 * @param seats the number of seats per show
 * @param payment the simulated payment time, during which unlocked sales can race
 */
@ConfigurationProperties("shop")
public record Shop(int seats, Duration payment) {}
