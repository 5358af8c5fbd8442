// SPDX-License-Identifier: Apache-2.0

/**
 * A command-line demo that sells tickets with and without a lock. {@link
 * io.monolock.examples.Quickstart} is the entry point, and {@code TicketOffice} contains the
 * locking code.
 */
@NullMarked
package io.monolock.examples;

import org.jspecify.annotations.NullMarked;
