// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

/** Whether the stores park the attempts of waiters that are next. */
enum Parking {
  OFF,
  ON
}
