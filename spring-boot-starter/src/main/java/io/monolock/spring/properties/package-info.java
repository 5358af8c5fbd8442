// SPDX-License-Identifier: Apache-2.0
/** Reads and checks the {@code monolock.*} properties. This package is internal. */
@NullMarked
package io.monolock.spring.properties;

import org.jspecify.annotations.NullMarked;
