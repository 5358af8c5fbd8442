// SPDX-License-Identifier: Apache-2.0
/**
 * Refuses to start an application in which a {@link io.monolock.spring.Locked} method would run
 * without the protection of its lock. This package is internal, and no call passes through it.
 *
 * <p>{@code StartupChecks} decides when a bean is checked. A check refuses only a fault that is
 * certain, and names its fix.
 */
@NullMarked
package io.monolock.spring.checks;

import org.jspecify.annotations.NullMarked;
