// SPDX-License-Identifier: Apache-2.0
/** Keeps the writes of Spring's Redis cache inside the lock. This package is internal. */
@NullMarked
package io.monolock.spring.cache;

import org.jspecify.annotations.NullMarked;
