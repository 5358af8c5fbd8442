// SPDX-License-Identifier: Apache-2.0
package org.example.ledger

import io.monolock.spring.Locked
import org.springframework.stereotype.Service
import reactor.core.publisher.Mono

@Service
open class Tenants {
  @Locked(key = "tenants")
  open fun read(tenant: ThreadLocal<String>): Mono<String> = Mono.justOrEmpty(tenant.get())
}
