// SPDX-License-Identifier: Apache-2.0
/**
 * Checks the names, units and values of the {@code monolock.*} properties. This package is
 * internal.
 */
@NullMarked
package io.monolock.spring.properties;

import org.jspecify.annotations.NullMarked;
