// SPDX-License-Identifier: Apache-2.0
/**
 * Derives the Redis connection for locks from properties, the application's connection factory or
 * Spring Boot's connection details. See {@link io.monolock.spring.redis.RedisStoreConfiguration}.
 * {@code SettingsRenewal} handles settings that change afterwards.
 */
@NullMarked
package io.monolock.spring.redis;

import org.jspecify.annotations.NullMarked;
