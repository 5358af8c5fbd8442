// SPDX-License-Identifier: Apache-2.0
package org.example.ledger

import jakarta.persistence.Entity
import jakarta.persistence.Id

@Entity
open class Booking(
  @Id open var id: String = "",
)
