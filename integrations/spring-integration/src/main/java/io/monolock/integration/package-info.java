// SPDX-License-Identifier: Apache-2.0
/** A {@code LockRegistry} for Spring Integration. */
@NullMarked
package io.monolock.integration;

import org.jspecify.annotations.NullMarked;
