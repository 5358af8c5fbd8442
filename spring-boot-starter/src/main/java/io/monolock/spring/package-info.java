// SPDX-License-Identifier: Apache-2.0
/**
 * Spring Boot integration for Monolock.
 *
 * <p>{@link io.monolock.spring.MonolockAutoConfiguration} provides a {@link
 * io.monolock.ReactiveLocker} bean, {@link io.monolock.spring.LockerBuilderCustomizer} customizes
 * it, and {@link io.monolock.spring.Locked} runs a bean method under a lock. The subpackages add
 * the Redis connection, HTTP problem details, Actuator, metrics, coroutines and test support.
 *
 * <p>Post-processors and advisors are created before the application's beans can be. Their factory
 * methods therefore take no arguments, as resolving one creates factory beans to learn their types.
 * Those without an order implement {@code AopInfrastructureBean}, because Spring would otherwise
 * create the application's advisors to decide whether to proxy them.
 */
@NullMarked
package io.monolock.spring;

import org.jspecify.annotations.NullMarked;
