// SPDX-License-Identifier: Apache-2.0
/** Runs a scheduled {@code @Locked} method once per trigger. This package is internal. */
@NullMarked
package io.monolock.spring.jobs;

import org.jspecify.annotations.NullMarked;
