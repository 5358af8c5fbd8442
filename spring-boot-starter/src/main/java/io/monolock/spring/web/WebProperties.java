// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;
import org.springframework.http.HttpStatusCode;

/**
 * HTTP responses for lock errors.
 *
 * @param enabled Whether to map lock errors to problem details (RFC 9457).
 * @param notAcquiredStatus HTTP status for a lock that is busy.
 * @param showKeys Whether to include the lock keys in problem details.
 */
@ConfigurationProperties("monolock.web")
record WebProperties(
    @DefaultValue("true") boolean enabled,
    @DefaultValue("423") int notAcquiredStatus,
    @DefaultValue("false") boolean showKeys) {

  HttpStatusCode notAcquired() {
    if (notAcquiredStatus < 400 || notAcquiredStatus > 599) {
      throw new InvalidConfigurationPropertyValueException(
          "monolock.web.not-acquired-status", notAcquiredStatus, "it must be between 400 and 599");
    }
    return HttpStatusCode.valueOf(notAcquiredStatus);
  }

  LockProblems problems() {
    return new LockProblems(notAcquired(), showKeys);
  }
}
