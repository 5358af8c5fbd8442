// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * HTTP responses for lock errors, and the handling of clients that disconnect.
 *
 * @param enabled Whether to map lock errors to problem details (RFC 9457).
 * @param notAcquiredStatus HTTP status for a lock that is busy.
 * @param showKeys Whether to include the lock keys in problem details.
 * @param cancelOnWriteError Whether to cancel a WebFlux response body whose write fails, once its
 *     running scopes have ended. Independent of monolock.web.enabled.
 * @param finishOnDisconnect Whether a WebFlux request that has taken a lock for a single result
 *     continues for up to one TTL after its client disconnects. Independent of
 *     monolock.web.enabled.
 */
@ConfigurationProperties("monolock.web")
public record WebProperties(
    @DefaultValue("true") boolean enabled,
    @DefaultValue("423") int notAcquiredStatus,
    @DefaultValue("false") boolean showKeys,
    @DefaultValue("true") boolean cancelOnWriteError,
    @DefaultValue("true") boolean finishOnDisconnect) {}
