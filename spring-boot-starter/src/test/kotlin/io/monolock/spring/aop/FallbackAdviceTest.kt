// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop

import io.monolock.LockNotAcquiredException
import io.monolock.ReactiveLocker
import io.monolock.spring.Locked
import io.monolock.spring.functions.contextRunner
import jakarta.validation.Validation
import jakarta.validation.constraints.NotBlank
import kotlinx.coroutines.runBlocking
import org.aopalliance.intercept.MethodInterceptor
import org.aopalliance.intercept.MethodInvocation
import org.aspectj.lang.ProceedingJoinPoint
import org.aspectj.lang.annotation.Around
import org.aspectj.lang.annotation.Aspect
import org.aspectj.lang.annotation.Before
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.catchThrowable
import org.hibernate.validator.messageinterpolation.ParameterMessageInterpolator
import org.junit.jupiter.api.Test
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.EnumSource
import org.springframework.aop.Advisor
import org.springframework.aop.MethodBeforeAdvice
import org.springframework.aop.aspectj.annotation.AspectJProxyFactory
import org.springframework.aop.framework.ProxyFactory
import org.springframework.aop.support.StaticMethodMatcherPointcutAdvisor
import org.springframework.boot.test.context.runner.ApplicationContextRunner
import org.springframework.cache.annotation.Cacheable
import org.springframework.cache.annotation.EnableCaching
import org.springframework.cache.concurrent.ConcurrentMapCacheManager
import org.springframework.context.ApplicationContext
import org.springframework.core.NestedExceptionUtils
import org.springframework.core.Ordered
import org.springframework.core.annotation.Order
import org.springframework.resilience.annotation.EnableResilientMethods
import org.springframework.resilience.annotation.Retryable
import org.springframework.validation.annotation.Validated
import org.springframework.validation.beanvalidation.MethodValidationPostProcessor
import reactor.core.publisher.Flux
import reactor.core.publisher.Mono
import java.lang.reflect.Method
import java.time.Duration
import java.util.concurrent.CompletableFuture
import java.util.concurrent.CopyOnWriteArrayList

/** A fallback gets the application's advice, but no cache and no retry. */
class FallbackAdviceTest {
  annotation class Role(
    val value: String,
  )

  @Validated
  open class Reports {
    @Role("admin")
    @Locked(key = "k", waitAtMost = "0s", fallback = "plainInstead")
    open fun plain(
      @NotBlank user: String,
    ): String = "method"

    @Role("admin")
    @Locked(key = "k", waitAtMost = "0s", fallback = "monoInstead")
    open fun mono(
      @NotBlank user: String,
    ): Mono<String> = Mono.just("method")

    @Role("admin")
    @Locked(key = "k", waitAtMost = "0s", fallback = "fluxInstead")
    open fun flux(
      @NotBlank user: String,
    ): Flux<String> = Flux.just("method")

    @Role("admin")
    @Locked(key = "k", waitAtMost = "0s", fallback = "futureInstead")
    open fun future(
      @NotBlank user: String,
    ): CompletableFuture<String> = CompletableFuture.completedFuture("method")

    @Role("admin")
    @Locked(key = "k", waitAtMost = "0s", fallback = "suspendingInstead")
    open suspend fun suspending(
      @NotBlank user: String,
    ): String = "method"

    @Role("admin")
    @Locked(key = "k", waitAtMost = "0s", fallback = "plainInstead")
    open suspend fun suspendingWithPlainFallback(
      @NotBlank user: String,
    ): String = "method"

    @Cacheable("reports")
    @Locked(key = "k", waitAtMost = "0s", fallback = "plainInstead")
    open fun cached(user: String): String = "method"

    @Retryable(delay = 0)
    @Locked(key = "k", waitAtMost = "0s", holdAtLeast = "1s", fallback = "failInstead")
    open fun retried(attempts: MutableList<String>) {}

    private fun plainInstead(
      user: String,
      busy: LockNotAcquiredException,
    ) = "for $user"

    private fun monoInstead(
      user: String,
      busy: LockNotAcquiredException,
    ) = Mono.just("for $user")

    private fun fluxInstead(
      user: String,
      busy: LockNotAcquiredException,
    ) = Flux.just("for $user")

    private fun futureInstead(
      user: String,
      busy: LockNotAcquiredException,
    ) = CompletableFuture.completedFuture("for $user")

    private suspend fun suspendingInstead(
      user: String,
      busy: LockNotAcquiredException,
    ) = "for $user"

    private fun failInstead(
      attempts: MutableList<String>,
      busy: LockNotAcquiredException,
    ) {
      attempts.add("fallback")
      throw UnsupportedOperationException()
    }
  }

  enum class Kind(
    val call: Reports.(String) -> String?,
  ) {
    PLAIN({ plain(it) }),
    FUTURE({ future(it).join() }),
    MONO({ mono(it).block() }),
    FLUX({ flux(it).blockLast() }),
    SUSPEND({ runBlocking { suspending(it) } }),
    SUSPEND_WITH_PLAIN_FALLBACK({ runBlocking { suspendingWithPlainFallback(it) } }),
  }

  @Aspect
  class Permissions {
    @Before("@annotation(role) && args(user, ..)", argNames = "role,user")
    fun check(
      role: Role,
      user: String,
    ) {
      if (user != role.value) throw SecurityException()
    }
  }

  @Aspect
  class DefaultUser {
    @Around(LOCKED)
    fun complete(call: ProceedingJoinPoint): Any? =
      call.proceed(call.args.also { it[0] = "${it[0]}admin" })
  }

  @Aspect
  class Masking {
    @Around("$LOCKED && bean(reports)")
    fun mask(call: ProceedingJoinPoint) = call.proceed().toString().replace("admin", "***")
  }

  open class Tracing(
    private val name: String,
    private val trace: MutableList<String>,
  ) {
    @Before(LOCKED)
    fun enter() {
      trace.add(name)
    }
  }

  @Aspect
  @Order(0)
  class Outer(
    trace: MutableList<String>,
  ) : Tracing("outer", trace)

  @Aspect
  @Order(Ordered.LOWEST_PRECEDENCE - 1)
  class Inner(
    trace: MutableList<String>,
  ) : Tracing("inner", trace)

  class Innermost(
    private val trace: MutableList<String>,
  ) : StaticMethodMatcherPointcutAdvisor(),
    MethodInterceptor {
    override fun getAdvice() = this

    override fun matches(
      method: Method,
      targetClass: Class<*>,
    ) = method.isAnnotationPresent(Locked::class.java)

    override fun invoke(call: MethodInvocation): Any? {
      trace.add("innermost")
      return call.proceed()
    }
  }

  @EnableCaching(proxyTargetClass = true)
  @EnableResilientMethods(proxyTargetClass = true)
  class Libraries

  interface Remote {
    @Locked(key = "k", waitAtMost = "0s", fallback = "instead")
    fun send(): String

    fun instead(busy: LockNotAcquiredException): String
  }

  private val runner = contextRunner(classProxy = true)
  private val withReports = runner.withBean("reports", Reports::class.java)
  private val trace = CopyOnWriteArrayList<String>()

  private fun ApplicationContext.occupyKey() =
    getBean(ReactiveLocker::class.java).acquire("k", Duration.ofHours(1)).block()!!

  private fun ApplicationContextRunner.whileBusy(test: Reports.() -> Unit) {
    run {
      it.occupyKey()
      it.getBean(Reports::class.java).test()
    }
  }

  private fun causeOf(call: () -> Unit) =
    NestedExceptionUtils.getMostSpecificCause(catchThrowable(call))

  @ParameterizedTest
  @EnumSource
  fun aspectWithBoundArgumentsRefusesTheCall(kind: Kind) =
    withReports.withBean(Permissions::class.java).whileBusy {
      assertThat(kind.call(this, "admin")).isEqualTo("for admin")
      assertThat(causeOf { kind.call(this, "guest") }).isInstanceOf(SecurityException::class.java)
    }

  @ParameterizedTest
  @EnumSource
  fun argumentFromAnAspectReachesValidationAndFallback(kind: Kind) {
    val validation = MethodValidationPostProcessor()
    validation.setValidatorFactory(
      Validation
        .byDefaultProvider()
        .configure()
        .messageInterpolator(ParameterMessageInterpolator())
        .buildValidatorFactory(),
    )

    withReports
      .withBean(MethodValidationPostProcessor::class.java, { validation })
      .withBean(DefaultUser::class.java)
      .whileBusy { assertThat(kind.call(this, "")).isEqualTo("for admin") }
  }

  @Test
  fun eachSubscriptionStartsWithTheCallersArguments() =
    withReports.withBean(DefaultUser::class.java).whileBusy {
      assertThat(mono("").repeat(1).toIterable()).containsExactly("for admin", "for admin")
    }

  @Test
  fun aspectChangesTheResult() =
    withReports.withBean(Masking::class.java).whileBusy {
      assertThat(plain("admin")).isEqualTo("for ***")
    }

  @Test
  fun adviceRunsOnceAndInItsOrder() =
    withReports
      .withBean(Advisor::class.java, { Innermost(trace) })
      .withBean(Inner::class.java, { Inner(trace) })
      .withBean(Outer::class.java, { Outer(trace) })
      .whileBusy {
        plain("admin")

        assertThat(trace).containsExactly("outer", "inner", "innermost")
      }

  @Test
  fun aspectOfAnInnerProxyApplies() {
    val inner = AspectJProxyFactory(Reports())
    inner.isProxyTargetClass = true
    inner.addAspect(Permissions())

    runner.withBean(Reports::class.java, { inner.getProxy<Reports>() }).whileBusy {
      assertThat(plain("admin")).isEqualTo("for admin")
      assertThat(causeOf { plain("guest") }).isInstanceOf(SecurityException::class.java)
    }
  }

  @Test
  fun interceptorThatImplementsTheMethodDoesNotRun() {
    val client = ProxyFactory(Remote::class.java, MethodInterceptor { it.method.name })
    client.addAdvice(0, MethodBeforeAdvice { method, _, _ -> trace.add(method.name) })

    runner.withBean(Remote::class.java, { client.proxy as Remote }).run {
      it.occupyKey()

      assertThat(it.getBean(Remote::class.java).send()).isEqualTo("instead")
      assertThat(trace).startsWith("send")
    }
  }

  @Test
  fun fallbackIsNeitherCachedNorRetriedInsideTheLock() {
    withReports
      .withUserConfiguration(Libraries::class.java)
      .withBean(ConcurrentMapCacheManager::class.java, { ConcurrentMapCacheManager() })
      .run {
        val reports = it.getBean(Reports::class.java)
        val held = it.occupyKey()
        assertThat(reports.cached("admin")).isEqualTo("for admin")
        assertThat(causeOf { reports.retried(trace) })
          .isInstanceOf(UnsupportedOperationException::class.java)
        held.release().block()

        assertThat(reports.cached("admin")).isEqualTo("method")
        assertThat(trace).hasSize(1)
      }
  }

  private companion object {
    const val LOCKED = "@annotation(io.monolock.spring.Locked)"
  }
}
