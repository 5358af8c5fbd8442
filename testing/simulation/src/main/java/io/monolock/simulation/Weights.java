// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

/** Whether permit waiters take one permit each, or any number up to their limit. */
enum Weights {
  UNIFORM,
  MIXED
}
