// SPDX-License-Identifier: Apache-2.0
package org.example.ledger

import io.micrometer.context.ContextRegistry
import io.micrometer.core.instrument.MeterRegistry
import io.micrometer.observation.Observation
import io.micrometer.observation.ObservationRegistry
import io.monolock.spring.aop.LockedAutoConfiguration
import io.monolock.test.RedisServer
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.AfterAll
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.TestInstance
import org.junit.jupiter.api.Timeout
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.EnumSource
import org.slf4j.MDC
import org.springframework.aop.framework.AopContext
import org.springframework.beans.factory.getBean
import org.springframework.boot.builder.SpringApplicationBuilder
import org.springframework.context.ApplicationContext
import org.springframework.context.ConfigurableApplicationContext
import org.springframework.context.i18n.LocaleContextHolder
import org.springframework.core.NestedExceptionUtils
import org.springframework.security.authentication.TestingAuthenticationToken
import org.springframework.security.core.context.SecurityContextHolder
import reactor.core.publisher.Hooks
import reactor.util.context.Context
import java.util.Locale
import java.util.concurrent.CompletableFuture
import java.util.concurrent.atomic.AtomicInteger

/** Runs each scenario in two instances of one application, of which one ignores `@Locked`. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
class SameBehaviorTest {
  private val redis = RedisServer.start()
  private val unlocked =
    start("unlocked", "spring.autoconfigure.exclude=${LockedAutoConfiguration::class.java.name}")
  private val locked = start("locked", "spring.reactor.context-propagation=auto")
  private val propertyEnabledPropagation = tenantOfSubscriber() != null
  private val ids = AtomicInteger()

  /** Returns what a locked method sees of a value that is only in its subscriber's context. */
  private fun tenantOfSubscriber(): String? {
    val tenant = ThreadLocal<String>()
    val seen = CompletableFuture<String>()
    ContextRegistry.getInstance().registerThreadLocalAccessor("tenant", tenant)
    try {
      locked
        .getBean<Tenants>()
        .read(tenant)
        .subscribe(seen::complete, seen::completeExceptionally, {
          seen.complete(null)
        }, Context.of("tenant", "acme"))
      return seen.get()
    } finally {
      ContextRegistry.getInstance().removeThreadLocalAccessor("tenant")
    }
  }

  private fun start(
    name: String,
    property: String,
  ): ConfigurableApplicationContext =
    SpringApplicationBuilder(LedgerApplication::class.java)
      .properties(
        property,
        "database=$name",
        "spring.datasource.url=jdbc:h2:mem:$name",
        "monolock.redis.url=${redis.uri()}",
        "monolock.wait-at-most=60s",
        "monolock.command-timeout=20s",
        "management.observations.annotations.enabled=true",
        "logging.level.root=warn",
      ).run()

  @AfterAll
  fun stop() {
    locked.close()
    unlocked.close()
    redis.close()
  }

  private val ApplicationContext.catalog get() = getBean<Catalog>()

  private fun logIn(role: String) {
    SecurityContextHolder.getContext().authentication = TestingAuthenticationToken("ann", "", role)
    MDC.put("request", "r1")
    LocaleContextHolder.setLocale(Locale.KOREA)
  }

  private fun outcome(call: () -> String?): String? =
    runCatching(
      call,
    ).getOrElse { NestedExceptionUtils.getMostSpecificCause(it).javaClass.simpleName }

  /** Returns the outcome of a scenario, followed by the advice calls that it caused. */
  private fun ApplicationContext.record(scenario: () -> String?): List<String?> {
    val audit = getBean<Audit>().calls.apply { clear() }
    val meters = getBean<MeterRegistry>().apply { clear() }
    logIn("ROLE_CLERK")
    val request = Observation.start("request", getBean<ObservationRegistry>())
    val result = request.openScope().use { outcome(scenario) }
    request.stop()
    val counted = meters.find("lookups").counters().sumOf { it.count() }
    val observed = meters.find("catalog").timers().sumOf { it.count() }
    return listOf(result, "counted $counted", "observed $observed") + audit
  }

  /** Compares both instances, with and without Reactor's automatic context propagation. */
  private fun assertSame(
    expected: String,
    scenario: ApplicationContext.(String) -> String?,
  ) {
    for (automatic in listOf(true, false)) {
      if (automatic) {
        Hooks.enableAutomaticContextPropagation()
      } else {
        Hooks.disableAutomaticContextPropagation()
      }
      val id = "id${ids.incrementAndGet()}"
      val control = unlocked.record { unlocked.scenario(id) }
      assertThat(control.first()).describedAs("without the lock").startsWith(expected)
      assertThat(locked.record { locked.scenario(id) })
        .describedAs("automatic propagation: $automatic")
        .isEqualTo(control)
    }
  }

  @Test
  fun propertyEnablesContextPropagation() {
    assertThat(propertyEnabledPropagation).isTrue()
  }

  @Test
  fun methodSeesSubscriberContextOnlyWithAutomaticPropagation() {
    Hooks.enableAutomaticContextPropagation()
    assertThat(tenantOfSubscriber()).isEqualTo("acme")
    Hooks.disableAutomaticContextPropagation()
    assertThat(tenantOfSubscriber()).isNull()
  }

  @ParameterizedTest
  @EnumSource
  fun onlyOneInstanceLocks(kind: Kind) {
    logIn("ROLE_CLERK")
    val exists = { redis.commandAsLong("EXISTS", "$kind").toString() }
    assertThat(kind.call(unlocked.catalog, "$kind", exists)).isEqualTo("0")
    assertThat(kind.call(locked.catalog, "$kind", exists)).isEqualTo("1")
  }

  @ParameterizedTest
  @EnumSource
  fun methodSeesTheCallersContext(kind: Kind) {
    assertSame("ann, r1, ko_KR, true") { id ->
      kind.call(catalog, id) {
        val observation = getBean<ObservationRegistry>().currentObservation?.context
        listOf(
          SecurityContextHolder.getContext().authentication?.name,
          MDC.get("request"),
          LocaleContextHolder.getLocale(),
          // Without a lock, the coroutine starts after the proxy has returned.
          kind == Kind.SUSPEND || AopContext.currentProxy() === catalog,
          observation?.name,
          observation?.parentObservation?.contextView?.name,
        ).joinToString()
      }
    }
  }

  @ParameterizedTest
  @EnumSource
  fun failureReachesTheCaller(kind: Kind) {
    assertSame(
      "ArithmeticException",
    ) { id -> kind.call(catalog, id) { throw ArithmeticException() } }
  }

  @ParameterizedTest
  @EnumSource
  fun unauthorizedCallIsDenied(kind: Kind) {
    assertSame("AuthorizationDeniedException") { id ->
      logIn("ROLE_GUEST")
      kind.call(catalog, id) { "done" }
    }
  }

  @ParameterizedTest
  @EnumSource
  fun securedBeanAcceptsACallFromTheMethod(kind: Kind) {
    assertSame("EUR") { id -> kind.call(catalog, id) { getBean<Currencies>().base() } }
  }

  @ParameterizedTest
  @EnumSource
  fun invalidArgumentIsRejected(kind: Kind) {
    assertSame("ConstraintViolationException") { kind.call(catalog, "x") { "done" } }
  }

  @ParameterizedTest
  @EnumSource
  fun invalidArgumentThatYieldsNoKeyIsRejectedByValidation(kind: Kind) {
    logIn("ROLE_CLERK")
    assertThat(listOf(unlocked, locked).map { outcome { kind.call(it.catalog, "") { "done" } } })
      .containsOnly("ConstraintViolationException")
  }

  @ParameterizedTest
  @EnumSource
  fun secondCallIsCached(kind: Kind) {
    assertSame("first") { id ->
      kind.call(catalog, id) { "first" }
      kind.call(catalog, id) { "second" }
    }
  }

  @ParameterizedTest
  @EnumSource
  fun conflictIsRetried(kind: Kind) {
    // Spring Retry does not see the failure of a suspend function.
    assertSame(if (kind == Kind.SUSPEND) "ConcurrentModificationException" else "attempt 3") { id ->
      val attempts = AtomicInteger()
      kind.call(catalog, id) {
        if (attempts.incrementAndGet() < 3) throw ConcurrentModificationException()
        "attempt $attempts"
      }
    }
  }

  @ParameterizedTest
  @EnumSource
  fun transactionCommits(kind: Kind) {
    assertSame("done true") { id ->
      val ledger = getBean<Ledger>()
      "${kind.call(ledger, id) { "done" }} ${ledger.contains(id)}"
    }
  }

  @ParameterizedTest
  @EnumSource
  fun transactionRollsBack(kind: Kind) {
    assertSame("IllegalStateException false") { id ->
      val ledger = getBean<Ledger>()
      "${outcome { kind.call(ledger, id) { error("declined") } }} ${ledger.contains(id)}"
    }
  }
}
