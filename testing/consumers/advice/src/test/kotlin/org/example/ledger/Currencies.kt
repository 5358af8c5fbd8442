// SPDX-License-Identifier: Apache-2.0
package org.example.ledger

import org.springframework.security.access.prepost.PreAuthorize
import org.springframework.stereotype.Service

@Service
open class Currencies {
  @PreAuthorize("hasRole('CLERK')")
  open fun base() = "EUR"
}
