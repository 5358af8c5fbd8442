// SPDX-License-Identifier: Apache-2.0
package org.example.ledger

import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.runBlocking

/** Calls one kind of method and waits for its result. */
enum class Kind(
  val call: Operations.(String, () -> String) -> String?,
) {
  PLAIN({ id, work -> plain(id, work) }),
  MONO({ id, work -> mono(id, work).block() }),
  FLUX({ id, work -> flux(id, work).single().block() }),
  FUTURE({ id, work -> future(id, work).get() }),
  SUSPEND({ id, work -> runBlocking(Dispatchers.Unconfined) { suspending(id, work) } }),
}
