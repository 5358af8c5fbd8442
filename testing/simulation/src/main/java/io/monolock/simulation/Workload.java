// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.store.Mode;
import java.util.List;
import java.util.function.Function;

/** Load patterns for the progress invariants. */
enum Workload {
  /** Callers arrive faster than they can be served, and the surplus times out. */
  OVERLOAD(plan -> plan.mode(plan.anyLimited()).timeOutAfter(300, 1_000).arrivals(2, 10).build()),

  /** A load far below capacity, which an exclusive lock interrupts once. */
  DRAIN(
      plan -> plan.mode(new Mode(plan.between(8, 50), false)).arrivals(0.05, 0.3).drain().build()),

  /** A load far below capacity, which a restart of the server interrupts once. */
  OUTAGE(plan -> plan.mode(plan.anyLimited()).arrivals(0.05, 0.3).outage().build()),

  /** Many callers arrive at once; with many processes, the queue in Redis overflows. */
  BURST(plan -> plan.mode(plan.anyLimited()).burst(plan.between(2, 10)).build()),

  /** Each process acquires again as soon as it has released. */
  CLOSED_LOOP(plan -> plan.mode(plan.anyLimited()).loops().build()),

  /** Each process queues callers of two modes behind each other. */
  LOCAL_QUEUES(
      plan ->
          plan.localQueues(new Mode(plan.between(2, 4), false), new Mode(Mode.UNLIMITED, false))
              .build()),

  /** Several modes meet on the key, with bodies of very different lengths. */
  MIXED(
      plan ->
          plan.mixed(
                  List.of(
                      Mode.EXCLUSIVE,
                      new Mode(1, true),
                      new Mode(plan.between(2, 4), false),
                      new Mode(Mode.UNLIMITED, false)))
              .build()),

  /** Each process has many more callers than a semaphore has permits, for slow jobs. */
  BACKLOG(
      plan ->
          plan.mode(new Mode(plan.between(4, 32), false))
              .atMostProcesses(16)
              .weights(plan.between(1, 3))
              .sometimesWithTokens()
              .holdFor(300, 10_000)
              .burst(plan.between(5, 40))
              .build()),

  /** Callers of different weights arrive at once at a semaphore that has room for all. */
  WEIGHTS(
      plan ->
          plan.mode(new Mode(1_000, false))
              .atMostProcesses(4)
              .weights(5)
              .burst(plan.between(20, 50))
              .build()),

  /** Locks across slots compete with nested locks, and with locks on their single keys. */
  ACROSS_SLOTS(plan -> plan.mode(plan.anyLimited()).acrossSlots().build()),

  /** One process has most of the callers of a semaphore that turns over quickly. */
  UNEVEN(
      plan ->
          plan.mode(new Mode(plan.between(30, 60), false))
              .sometimesWithTokens()
              .unevenLoops()
              .build());

  @SuppressWarnings("ImmutableEnumChecker") // a lambda without state
  private final Function<LoadPlanner, Plan> recipe;

  Workload(Function<LoadPlanner, Plan> recipe) {
    this.recipe = recipe;
  }

  Plan plan(LoadPlanner planner) {
    return recipe.apply(planner);
  }
}
