// SPDX-License-Identifier: Apache-2.0
/** Drains and closes the lockers and stores of an application context. This package is internal. */
@NullMarked
package io.monolock.spring.shutdown;

import org.jspecify.annotations.NullMarked;
