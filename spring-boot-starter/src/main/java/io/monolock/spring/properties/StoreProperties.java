// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * Declares the settings of the Redis store. This is not a bean, because only that store reads them.
 *
 * @param keyPrefix Prefix added to every key in Redis. Not visible to callers or in meters.
 * @param hashTagAuxiliaryKeys Whether to hash-tag auxiliary keys, for a cluster behind one address.
 *     Must be the same on all instances.
 * @param parkAttempts Whether fair and permit waiters send their attempt ahead of a release, over
 *     up to four more connections per Redis primary.
 * @param allowEviction Whether to grant locks while Redis evicts keys. An evicted lock can then
 *     have two holders.
 */
@ConfigurationProperties("monolock")
public record StoreProperties(
    @DefaultValue("") String keyPrefix,
    @DefaultValue("false") boolean hashTagAuxiliaryKeys,
    @DefaultValue("true") boolean parkAttempts,
    @DefaultValue("false") boolean allowEviction) {}
