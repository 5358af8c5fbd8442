// SPDX-License-Identifier: Apache-2.0
/**
 * Locks that are held on a majority of independent stores and survive the loss of a minority.
 *
 * <p>{@link io.monolock.quorum.QuorumLockStore} is the entry point. Mutual exclusion rests on one
 * fact: any two majorities share a member, which rejects the second owner.
 *
 * <p>The implementation, from the bottom up:
 *
 * <ol>
 *   <li>{@code MemberCall} is one call with a timeout that still processes a late response. {@code
 *       Broadcast} sends one to each member and completes as soon as the result is certain.
 *   <li>{@code MemberLease} serializes the calls of one owner token on one member, and {@code
 *       ReleaseRetries} repeats failed releases. {@code QuorumLease} groups them by token.
 *   <li>{@code QuorumAcquire} counts votes and rolls back without a majority. {@code MemberGrant}
 *       decides which grants count as votes, and {@code FencingTokens} chooses the fencing token.
 *   <li>{@code QuorumExtend} extends a lock and restores it on members that lack it.
 *   <li>{@code QuorumWakeUps} merges the members' wake-ups, and {@code Arbitration} keeps the woken
 *       waiters from splitting the vote.
 *   <li>{@code QuorumCalls} implements the store operations, with {@code QuorumInspection} for the
 *       read-only views.
 * </ol>
 *
 * <p>All timeouts run on one scheduler, and writes to a member are never cancelled. No monitor is
 * held while a store or a subscriber is called.
 */
@NullMarked
package io.monolock.quorum;

import org.jspecify.annotations.NullMarked;
