// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

/** Whether callers read the owner tokens of their locks, which rules out local handoff. */
enum TokenAccess {
  READ,
  UNREAD
}
