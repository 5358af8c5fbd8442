// SPDX-License-Identifier: Apache-2.0
/** A {@code LockProvider} for ShedLock. */
@NullMarked
package io.monolock.shedlock;

import org.jspecify.annotations.NullMarked;
