// SPDX-License-Identifier: Apache-2.0
/** Finds work that an HTTP response defers until it is written. This package is internal. */
@NullMarked
package io.monolock.spring.aop.response;

import org.jspecify.annotations.NullMarked;
