// SPDX-License-Identifier: Apache-2.0
/**
 * Ties locks to Spring's transactions. This package is internal, and is used only if spring-tx is
 * present.
 *
 * <p>{@link io.monolock.spring.transaction.Transactions} is the entry point. {@code
 * TransactionRules} decides how a method takes part in its caller's transaction, and {@code
 * TransactionCall} runs it. Each {@code TransactionLock} has one state and a list of the calls that
 * use it; it is released as soon as neither keeps it. A synchronization reports the transaction's
 * progress to its {@code TransactionLocks}.
 *
 * <p>Transactions that begin inside a lock are observed through their managers, by {@code
 * CommitGuard} and {@code ReactiveCommits}, which {@code CancellationGuard} consults.
 */
@NullMarked
package io.monolock.spring.transaction;

import org.jspecify.annotations.NullMarked;
