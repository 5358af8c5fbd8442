// SPDX-License-Identifier: Apache-2.0
/**
 * jcstress races between two threads in the engine.
 *
 * <p>Each nested class of a {@code *Races} class is one race. Its constructor prepares a new
 * locker, its two actors run concurrently, and its arbiter names the outcome. Any outcome that is
 * not listed as acceptable fails the build.
 *
 * <p>{@link StressLocker} runs every step on the actors' threads, with a {@link OneLockStore} that
 * can hold back calls and replies, and a {@link ManualScheduler} as its clock. No race waits or
 * sleeps.
 */
@NullMarked
package io.monolock.engine;

import org.jspecify.annotations.NullMarked;
