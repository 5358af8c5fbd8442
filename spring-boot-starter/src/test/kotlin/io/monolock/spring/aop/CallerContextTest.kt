// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop

import io.micrometer.context.ContextRegistry
import io.monolock.reactor.CurrentLock
import io.monolock.spring.Locked
import io.monolock.spring.LockerBuilderCustomizer
import io.monolock.spring.MonolockAutoConfiguration
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.runBlocking
import org.aspectj.lang.JoinPoint
import org.aspectj.lang.ProceedingJoinPoint
import org.aspectj.lang.annotation.Around
import org.aspectj.lang.annotation.Aspect
import org.aspectj.lang.annotation.Before
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.AfterAll
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.BeforeAll
import org.junit.jupiter.api.BeforeEach
import org.junit.jupiter.api.Test
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.CsvSource
import org.junit.jupiter.params.provider.EnumSource
import org.slf4j.MDC
import org.springframework.aop.framework.AopContext
import org.springframework.aop.framework.ProxyFactory
import org.springframework.boot.autoconfigure.AutoConfigurations
import org.springframework.boot.test.context.assertj.AssertableApplicationContext
import org.springframework.boot.test.context.runner.ApplicationContextRunner
import org.springframework.context.annotation.EnableAspectJAutoProxy
import org.springframework.context.i18n.LocaleContextHolder
import org.springframework.security.authentication.TestingAuthenticationToken
import org.springframework.security.core.context.SecurityContext
import org.springframework.security.core.context.SecurityContextHolder
import org.springframework.security.core.context.SecurityContextImpl
import reactor.core.publisher.Flux
import reactor.core.publisher.Hooks
import reactor.core.publisher.Mono
import reactor.core.scheduler.Schedulers
import reactor.util.context.Context
import java.util.Locale
import java.util.concurrent.CompletableFuture
import java.util.concurrent.CopyOnWriteArrayList

/** The caller's thread-local state, as seen by advice, key expressions and asynchronous methods. */
class CallerContextTest {
  @Retention(AnnotationRetention.RUNTIME)
  annotation class Audited(
    val value: String,
  )

  open class Reports {
    open fun tenant(): String? = TENANT.get()

    @Audited("report")
    @Locked(keys = [KEY])
    open fun mono(work: () -> String): Mono<String> = Mono.just(work())

    @Audited("report")
    @Locked(keys = [KEY])
    open fun flux(work: () -> String): Flux<String> = Flux.just(work())

    @Audited("report")
    @Locked(keys = [KEY])
    open fun future(work: () -> String): CompletableFuture<String> =
      CompletableFuture.completedFuture(work())

    @Audited("report")
    @Locked(keys = [KEY])
    open suspend fun suspending(work: () -> String): String = work()

    @Locked(keys = [KEY])
    open fun deferredMono(work: Mono<String>): Mono<String> = work

    @Locked(keys = [KEY])
    open fun deferredFlux(work: Mono<String>): Flux<String> = work.flux()

    @Locked(keys = [KEY])
    open fun keyAndTenant(): Mono<String> {
      val tenant = tenant()
      return CurrentLock.get().map { "${it.keys()} $tenant" }
    }
  }

  enum class Kind(
    val call: (Reports, () -> String) -> String?,
  ) {
    MONO({ reports, work -> reports.mono(work).block() }),
    FLUX({ reports, work -> reports.flux(work).blockLast() }),
    FUTURE({ reports, work -> reports.future(work).get() }),
    SUSPEND({ reports, work -> runBlocking(Dispatchers.Unconfined) { reports.suspending(work) } }),
  }

  @Aspect
  class Audit {
    val calls = CopyOnWriteArrayList<String>()
    val joinPoints = CopyOnWriteArrayList<JoinPoint>()

    @Around("@annotation(audited)", argNames = "call,audited")
    fun around(
      call: ProceedingJoinPoint,
      audited: Audited,
    ): Any? {
      calls += "around ${audited.value}"
      return call.proceed()
    }

    @Before("@annotation(audited)", argNames = "call,audited")
    fun before(
      call: JoinPoint,
      audited: Audited,
    ) {
      calls += "before ${audited.value}"
      joinPoints += call
    }
  }

  @EnableAspectJAutoProxy(exposeProxy = true)
  class Proxies

  private val audit = Audit()
  private val loader = Thread.currentThread().contextClassLoader
  private val runner =
    ApplicationContextRunner()
      .withConfiguration(
        AutoConfigurations.of(
          LockedAutoConfiguration::class.java,
          MonolockAutoConfiguration::class.java,
        ),
      ).withPropertyValues("monolock.store=memory")
      .withUserConfiguration(Proxies::class.java, Reports::class.java)
  private val audited = runner.withBean(Audit::class.java, { audit })

  private fun ApplicationContextRunner.reports(steps: (Reports) -> Unit) {
    run { context: AssertableApplicationContext -> steps(context.getBean(Reports::class.java)) }
  }

  /** The first reflective call reads Kotlin's metadata from a jar, which BlockHound would report. */
  @BeforeEach
  fun loadKotlinReflection() {
    Kind.SUSPEND.call(ProxyFactory(Reports()).proxy as Reports) { "done" }
  }

  @AfterEach
  fun reset() {
    Hooks.disableAutomaticContextPropagation()
    TENANT.remove()
    MDC.clear()
    LocaleContextHolder.resetLocaleContext()
    SecurityContextHolder.clearContext()
    Thread.currentThread().contextClassLoader = loader
  }

  private fun logIn(user: String) {
    TENANT.set(user)
    MDC.put("user", user)
    LocaleContextHolder.setLocale(Locale.KOREA)
    SecurityContextHolder.getContext().authentication = TestingAuthenticationToken(user, "")
    Thread.currentThread().contextClassLoader = object : ClassLoader(user, loader) {}
  }

  private fun state() =
    listOf(
      TENANT.get(),
      MDC.get("user"),
      LocaleContextHolder.getLocale(),
      SecurityContextHolder.getContext().authentication?.name,
      Thread.currentThread().contextClassLoader,
    ).toString()

  @ParameterizedTest
  @EnumSource
  fun aspectsRunOnceWithTheirBoundArguments(kind: Kind) =
    audited.reports { reports ->
      assertThat(kind.call(reports) { "done" }).isEqualTo("done")
      assertThat(audit.calls).containsExactly("around report", "before report")
    }

  @Test
  fun subscriptionsShareNoJoinPoint() =
    audited.reports { reports ->
      val call = reports.mono { "done" }
      Mono.zip(call, call).block()
      assertThat(audit.joinPoints).hasSize(2).doesNotHaveDuplicates()
    }

  @ParameterizedTest
  @EnumSource
  fun methodSeesItsProxy(kind: Kind) =
    runner.reports { reports ->
      assertThat(
        kind.call(reports) { "${AopContext.currentProxy() === reports}" },
      ).isEqualTo("true")
    }

  @ParameterizedTest
  @EnumSource
  fun methodSeesCallerState(kind: Kind) =
    runner.reports { reports ->
      for (user in listOf("ann", "bob")) {
        logIn(user)
        assertThat(kind.call(reports, ::state)).isEqualTo(state())
      }
    }

  @Test
  fun deferredWorkSeesSubscriberState() =
    runner.reports { reports ->
      logIn("ann")
      val mono = reports.deferredMono(Mono.fromCallable(::state))
      val flux = reports.deferredFlux(Mono.fromCallable(::state))
      logIn("bob")
      assertThat(listOf(mono.block(), flux.blockLast())).containsOnly(state())
    }

  @Test
  fun keyAndMethodSeeCallerValueUnlessSubscriberHasItsOwn() =
    runner.reports { reports ->
      TENANT.set("ann")
      val call = reports.keyAndTenant()
      TENANT.remove()
      assertThat(call.block()).isEqualTo("[report:ann] ann")
      TENANT.set("bob")
      assertThat(call.block()).isEqualTo("[report:bob] bob")
    }

  @Test
  fun methodDoesNotSeeLaterChangesToCallerState() =
    runner.reports { reports ->
      logIn("ann")
      val expected = state()
      val call = reports.mono(::state)
      logIn("bob")
      assertThat(call.subscribeOn(Schedulers.parallel()).block()).isEqualTo(expected)
    }

  @Test
  fun workerThreadKeepsNoCallerState() {
    val workerState = Mono.fromCallable(::state).subscribeOn(Schedulers.single())
    val before = workerState.block()
    val customizer = LockerBuilderCustomizer { it.publishOn(Schedulers.single()) }
    runner.withBean(LockerBuilderCustomizer::class.java, { customizer }).reports { reports ->
      logIn("ann")
      val failing = reports.mono { error(state()) }
      assertThat(runCatching { failing.block() }.exceptionOrNull()).hasMessage(state())
      assertThat(workerState.block()).isEqualTo(before)
    }
  }

  @Test
  fun propagationPropertyWorksWithoutBootReactorModule() =
    runner.withPropertyValues("spring.reactor.context-propagation=auto").reports { reports ->
      val call = reports.keyAndTenant().contextWrite(Context.of("tenant", "ann"))
      assertThat(call.block()).isEqualTo("[report:ann] ann")
    }

  @Test
  fun reactorContextIsIgnoredWithoutAutomaticPropagation() =
    runner.reports { reports ->
      TENANT.set("bob")
      val call = reports.keyAndTenant().contextWrite(Context.of("tenant", "ann"))
      assertThat(call.block()).isEqualTo("[report:bob] bob")
    }

  /** No operator binds this context to the subscribing thread. */
  @ParameterizedTest
  @CsvSource("auto, ann", "limited, bob")
  fun subscriberContextTakesPrecedenceOnlyWithAutomaticPropagation(
    propagation: String,
    tenant: String,
  ) = runner.withPropertyValues("spring.reactor.context-propagation=$propagation").reports {
    TENANT.set("bob")
    val result = CompletableFuture<String>()
    it.keyAndTenant().subscribe(result::complete, null, null, Context.of("tenant", "ann"))
    assertThat(result.get()).isEqualTo("[report:$tenant] $tenant")
    assertThat(TENANT.get()).isEqualTo("bob")
  }

  @Test
  fun emptySecurityContextOfSubscriberHidesTheCallersUser() =
    runner.withPropertyValues("spring.reactor.context-propagation=auto").reports { reports ->
      logIn("admin")
      val call = reports.mono { "${SecurityContextHolder.getContext().authentication?.name}" }
      val anonymous = Context.of(SecurityContext::class.java.name, SecurityContextImpl())
      assertThat(call.contextWrite(anonymous).block()).isEqualTo("null")
    }

  companion object {
    const val KEY = "'report:' + target.tenant()"
    val TENANT = ThreadLocal<String>()

    @BeforeAll
    @JvmStatic
    fun registerTenant() {
      ContextRegistry.getInstance().registerThreadLocalAccessor("tenant", TENANT)
    }

    /** Not after each test: a task that is still running would leave its tenant on its thread. */
    @AfterAll
    @JvmStatic
    fun removeTenant() {
      ContextRegistry.getInstance().removeThreadLocalAccessor("tenant")
    }
  }
}
