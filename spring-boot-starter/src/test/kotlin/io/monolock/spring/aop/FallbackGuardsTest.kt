// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop

import io.monolock.LockNotAcquiredException
import io.monolock.ReactiveLocker
import io.monolock.spring.Locked
import io.monolock.spring.functions.contextRunner
import jakarta.validation.ConstraintViolationException
import jakarta.validation.Validation
import jakarta.validation.constraints.Null
import jakarta.validation.constraints.Positive
import kotlinx.coroutines.runBlocking
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.catchThrowable
import org.hibernate.validator.messageinterpolation.ParameterMessageInterpolator
import org.junit.jupiter.api.Test
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.EnumSource
import org.springframework.aop.Advisor
import org.springframework.aop.support.annotation.AnnotationMatchingPointcut
import org.springframework.beans.factory.config.BeanDefinition
import org.springframework.core.NestedExceptionUtils
import org.springframework.core.Ordered
import org.springframework.security.access.AccessDeniedException
import org.springframework.security.authorization.AuthorizationDecision
import org.springframework.security.authorization.AuthorizationResult
import org.springframework.security.authorization.method.AuthorizationManagerBeforeMethodInterceptor
import org.springframework.security.authorization.method.AuthorizationManagerBeforeReactiveMethodInterceptor
import org.springframework.validation.annotation.Validated
import org.springframework.validation.beanvalidation.MethodValidationPostProcessor
import reactor.core.publisher.Flux
import reactor.core.publisher.Mono
import java.time.Duration
import java.util.concurrent.CompletableFuture
import java.util.concurrent.atomic.AtomicInteger

/** A fallback admits no call that the method's validation or security would refuse. */
class FallbackGuardsTest {
  @Validated
  open class Payments {
    @Locked(key = "k", waitAtMost = "0s", fallback = "plainInstead")
    open fun plain(
      @Positive amount: Long,
    ): String = "paid"

    @Locked(key = "k", waitAtMost = "0s", fallback = "monoInstead")
    open fun mono(
      @Positive amount: Long,
    ): Mono<String> = Mono.just("paid")

    @Locked(key = "k", waitAtMost = "0s", fallback = "fluxInstead")
    open fun flux(
      @Positive amount: Long,
    ): Flux<String> = Flux.just("paid")

    @Locked(key = "k", waitAtMost = "0s", fallback = "futureInstead")
    open fun future(
      @Positive amount: Long,
    ): CompletableFuture<String> = CompletableFuture.completedFuture("paid")

    @Locked(key = "k", waitAtMost = "0s", fallback = "suspendingInstead")
    open suspend fun suspending(
      @Positive amount: Long,
    ): String = "paid"

    @Locked(key = "k", waitAtMost = "0s", fallback = "plainInstead")
    open suspend fun suspendingWithPlainFallback(
      @Positive amount: Long,
    ): String = "paid"

    @Null
    @Locked(key = "k", waitAtMost = "0s", fallback = "plainInstead")
    open fun withConstrainedResult(): String? = null

    private fun plainInstead(busy: LockNotAcquiredException) = QUEUED

    private fun monoInstead(busy: LockNotAcquiredException) = Mono.just(QUEUED)

    private fun fluxInstead(busy: LockNotAcquiredException) = Flux.just(QUEUED)

    private fun futureInstead(busy: LockNotAcquiredException) =
      CompletableFuture.completedFuture(QUEUED)

    private suspend fun suspendingInstead(busy: LockNotAcquiredException) = QUEUED
  }

  enum class Kind(
    val isReactive: Boolean,
    val call: Payments.(Long) -> String?,
  ) {
    PLAIN(false, { plain(it) }),
    FUTURE(false, { future(it).join() }),
    MONO(true, { mono(it).block() }),
    FLUX(true, { flux(it).blockLast() }),
    SUSPEND(true, { runBlocking { suspending(it) } }),
    SUSPEND_WITH_PLAIN_FALLBACK(true, { runBlocking { suspendingWithPlainFallback(it) } }),
  }

  private val checks = AtomicInteger()
  private val lockedMethods = AnnotationMatchingPointcut.forMethodAnnotation(Locked::class.java)

  private fun decide(arguments: Array<Any?>): AuthorizationResult {
    checks.incrementAndGet()
    return AuthorizationDecision(arguments[0] != FORBIDDEN)
  }

  private fun security(
    isReactive: Boolean,
    position: Int,
  ): Advisor =
    if (isReactive) {
      AuthorizationManagerBeforeReactiveMethodInterceptor(lockedMethods) { _, call ->
        Mono.fromSupplier { decide(call.arguments) }
      }.apply { order = position }
    } else {
      AuthorizationManagerBeforeMethodInterceptor(lockedMethods) { _, call ->
        decide(call.arguments)
      }.apply { order = position }
    }

  private fun validation() =
    MethodValidationPostProcessor().apply {
      isProxyTargetClass = true
      setValidatorFactory(
        Validation
          .byDefaultProvider()
          .configure()
          .messageInterpolator(ParameterMessageInterpolator())
          .buildValidatorFactory(),
      )
    }

  private fun whileBusy(
    guard: Any,
    test: Payments.() -> Unit,
  ) {
    contextRunner(classProxy = true)
      .withBean(
        "guard",
        guard.javaClass,
        { guard },
        { it.role = BeanDefinition.ROLE_INFRASTRUCTURE },
      ).withBean(Payments::class.java)
      .run { context ->
        context.getBean(ReactiveLocker::class.java).acquire("k", Duration.ofHours(1)).block()
        context.getBean(Payments::class.java).test()
      }
  }

  private fun causeOf(call: () -> Unit) =
    NestedExceptionUtils.getMostSpecificCause(catchThrowable(call))

  @ParameterizedTest
  @EnumSource
  fun argumentsAreValidated(kind: Kind) =
    whileBusy(validation()) {
      assertThat(kind.call(this, 100)).isEqualTo(QUEUED)
      assertThat(causeOf { kind.call(this, -100) })
        .isInstanceOf(ConstraintViolationException::class.java)
    }

  @Test
  fun resultIsNotValidated() =
    whileBusy(validation()) { assertThat(withConstrainedResult()).isEqualTo(QUEUED) }

  @ParameterizedTest
  @EnumSource
  fun securityRunsOnceOnEitherSideOfTheLock(kind: Kind) {
    for (position in listOf(0, Ordered.LOWEST_PRECEDENCE)) {
      checks.set(0)
      whileBusy(security(kind.isReactive, position)) {
        assertThat(kind.call(this, 100)).isEqualTo(QUEUED)
        assertThat(checks).hasValue(1)
        assertThat(causeOf { kind.call(this, FORBIDDEN) })
          .isInstanceOf(AccessDeniedException::class.java)
      }
    }
  }

  private companion object {
    const val QUEUED = "queued"
    const val FORBIDDEN = 13L
  }
}
