// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.test;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.test.autoconfigure.OverrideAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTestContextBootstrapper;
import org.springframework.test.context.BootstrapWith;
import org.springframework.test.context.ContextCustomizerFactories;
import org.springframework.test.context.junit.jupiter.SpringExtension;

/**
 * A test slice with an in-memory locker and {@link io.monolock.spring.Locked}. Component scanning
 * and other auto-configuration are disabled, so import the beans under test:
 *
 * <pre>{@code
 * @MonolockTest
 * @Import(Orders.class)
 * @TestPropertySource(properties = "monolock.wait-at-most=0s")
 * class OrdersTest {
 *
 *   @Test
 *   void payFailsWhileOrderIsLocked(@Autowired Orders orders, @Autowired ReactiveLocker locker) {
 *     Mono<String> second = locker.withLock("order:42", orders.pay(42));
 *
 *     StepVerifier.create(second).verifyError(LockNotAcquiredException.class);
 *   }
 * }
 * }</pre>
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Documented
@Inherited
@BootstrapWith(SpringBootTestContextBootstrapper.class)
@ExtendWith(SpringExtension.class)
@OverrideAutoConfiguration(enabled = false)
@ContextCustomizerFactories(NothingScanned.Factory.class)
@AutoConfigureMonolock
public @interface MonolockTest {}
