// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * Settings of the {@code locks} endpoint.
 *
 * @param forceReleaseEnabled Whether the locks endpoint may force-release a key, regardless of who
 *     holds it.
 */
@ConfigurationProperties("monolock.endpoint")
public record EndpointProperties(@DefaultValue("false") boolean forceReleaseEnabled) {}
