// SPDX-License-Identifier: Apache-2.0
/** Locks for code that blocks its thread. */
@NullMarked
package io.monolock.blocking;

import org.jspecify.annotations.NullMarked;
