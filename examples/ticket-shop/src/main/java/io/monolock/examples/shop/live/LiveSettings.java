// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop.live;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.springframework.boot.context.properties.ConfigurationProperties;

/**
 * Settings of the live demo.
 *
 * @param name the one-letter name of this instance
 * @param ports the port of each instance, by name
 * @param shows the names of the shows
 * @param buyers the number of buyers per show on this instance
 * @param pause the maximum delay between a buyer's requests
 * @param intermission how long a show stays sold out
 * @param every the interval between dashboard updates
 */
@ConfigurationProperties("live")
record LiveSettings(
    String name,
    Map<String, Integer> ports,
    List<String> shows,
    int buyers,
    Duration pause,
    Duration intermission,
    Duration every) {}
