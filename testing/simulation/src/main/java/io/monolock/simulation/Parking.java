// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

/** Whether the stores park the attempt of the waiter that is next in the queue. */
enum Parking {
  OFF,
  ON
}
