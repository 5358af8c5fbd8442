// SPDX-License-Identifier: Apache-2.0
/**
 * Maps lock errors to HTTP problem details in WebFlux and Spring MVC. See {@link
 * io.monolock.spring.web.WebAutoConfiguration}. {@code DisconnectFilter} and {@code
 * FailedWritesAutoConfiguration} decide what a disconnect does to locked work.
 */
@NullMarked
package io.monolock.spring.web;

import org.jspecify.annotations.NullMarked;
