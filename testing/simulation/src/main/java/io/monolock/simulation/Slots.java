// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

/** Whether one script can lock all keys, or each key may be in a different hash slot. */
enum Slots {
  ONE,
  SEVERAL
}
