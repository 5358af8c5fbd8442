// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.test;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.test.context.TestPropertySource;

/**
 * Configures an in-memory locker and {@link io.monolock.spring.Locked} for a test. Use it with
 * {@code @SpringBootTest} or with a slice such as {@code @WebFluxTest}. The application's other
 * uses of Redis are not affected.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Documented
@Inherited
@ImportAutoConfiguration
@TestPropertySource(properties = "monolock.store=memory")
public @interface AutoConfigureMonolock {}
