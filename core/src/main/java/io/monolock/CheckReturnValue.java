// SPDX-License-Identifier: Apache-2.0
package io.monolock;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Marks results that must be used, because a {@code Mono} does nothing until it is subscribed to.
 * Error Prone matches the annotation by its simple name, so no dependency is needed.
 */
@Retention(RetentionPolicy.CLASS)
@Target({ElementType.TYPE, ElementType.METHOD})
@interface CheckReturnValue {}
