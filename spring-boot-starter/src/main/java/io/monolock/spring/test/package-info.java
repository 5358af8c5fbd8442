// SPDX-License-Identifier: Apache-2.0
/**
 * Support for testing without Redis. {@link io.monolock.spring.test.MonolockTest} is a test slice,
 * and {@link io.monolock.spring.test.AutoConfigureMonolock} adds in-memory locks to any other test.
 */
@NullMarked
package io.monolock.spring.test;

import org.jspecify.annotations.NullMarked;
