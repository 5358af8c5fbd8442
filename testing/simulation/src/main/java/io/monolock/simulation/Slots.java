// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

/** Whether one script can lock all keys, or each key may have a hash slot of its own. */
enum Slots {
  ONE,
  SEVERAL
}
