// SPDX-License-Identifier: Apache-2.0
@file:Suppress("DEPRECATION")

package org.example.ledger

import io.monolock.LockStoreException
import io.monolock.spring.Locked
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.assertThatThrownBy
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.Assumptions.assumeTrue
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.Timeout
import org.springframework.beans.factory.getBean
import org.springframework.boot.SpringBootVersion
import org.springframework.security.access.AccessDeniedException
import org.springframework.security.access.prepost.PreAuthorize
import org.springframework.security.authentication.TestingAuthenticationToken
import org.springframework.security.config.annotation.method.configuration.EnableGlobalMethodSecurity
import org.springframework.security.core.context.SecurityContextHolder

/** The interceptor of this deprecated mode runs inside the lock. */
@Timeout(120)
class GlobalMethodSecurityTest {
  @EnableGlobalMethodSecurity(prePostEnabled = true)
  open class Security

  open class Refunds {
    open val queued = mutableListOf<String>()

    @Locked(key = "refunds", fallback = "queue")
    @PreAuthorize("hasRole('CLERK')")
    open fun refund(id: String) {}

    private fun queue(
      id: String,
      outage: LockStoreException,
    ) {
      queued += id
    }
  }

  private fun logIn(role: String) {
    SecurityContextHolder.getContext().authentication = TestingAuthenticationToken("ann", "", role)
  }

  @AfterEach
  fun logOut() = SecurityContextHolder.clearContext()

  @Test
  fun fallbackRunsOnlyForPermittedCaller() {
    assumeTrue(
      SpringBootVersion.getVersion().startsWith("3."),
      "Spring Security 7 needs spring-security-access for this mode",
    )
    duringOutage(Security::class.java, Refunds::class.java) {
      val refunds = getBean<Refunds>()

      logIn("ROLE_GUEST")
      assertThatThrownBy { refunds.refund("refused") }
        .isInstanceOf(AccessDeniedException::class.java)
      logIn("ROLE_CLERK")
      refunds.refund("permitted")

      assertThat(refunds.queued).containsExactly("permitted")
    }
  }
}
