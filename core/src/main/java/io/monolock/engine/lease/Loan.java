// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

/**
 * Marks, in its context, an acquisition that reenters another hold of its lease: the lender. Each
 * has its own deadline and release, and a key is freed by the last of its holds.
 *
 * @param onEnd called without the engine lock when a delivered loan has ended
 */
public record Loan(Runnable onEnd) {}
