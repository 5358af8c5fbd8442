// SPDX-License-Identifier: Apache-2.0
/**
 * Runs lockers in the virtual time of {@code runTest}.
 *
 * <p>{@code virtualLocker()} creates an in-memory locker. {@code
 * testScheduler.asReactorScheduler()} makes the same clock available to other Reactor code.
 */
@NullMarked
package io.monolock.coroutines.test;

import org.jspecify.annotations.NullMarked;
