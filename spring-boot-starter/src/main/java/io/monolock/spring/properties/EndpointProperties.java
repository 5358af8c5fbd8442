// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * Settings of the Actuator endpoints.
 *
 * @param forceReleaseEnabled Whether the locks endpoint may force-release a key, regardless of who
 *     holds it.
 * @param jobPauseEnabled Whether the lockedjobs endpoint may pause and resume a job on all
 *     instances.
 */
@ConfigurationProperties("monolock.endpoint")
public record EndpointProperties(
    @DefaultValue("false") boolean forceReleaseEnabled,
    @DefaultValue("false") boolean jobPauseEnabled) {}
