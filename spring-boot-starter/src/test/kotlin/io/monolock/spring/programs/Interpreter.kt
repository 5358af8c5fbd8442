// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.programs

import io.monolock.LockLostException
import io.monolock.LockStoreException
import io.monolock.LockerClosedException
import io.monolock.coroutines.HeldLock
import io.monolock.coroutines.SuspendingLocker
import io.monolock.coroutines.withLock
import io.monolock.spring.functions.Body
import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.Job
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.SupervisorJob
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.collect
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.flow.flowOn
import kotlinx.coroutines.future.await
import kotlinx.coroutines.job
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.awaitSingleOrNull
import kotlinx.coroutines.withContext
import kotlinx.coroutines.withTimeoutOrNull
import reactor.core.publisher.Mono
import java.time.Duration
import java.util.concurrent.atomic.AtomicInteger
import kotlin.coroutines.CoroutineContext
import kotlin.coroutines.EmptyCoroutineContext

/**
 * Runs one program. Whenever it gets a lock, a rival asks for that key, in this instance or in
 * another one.
 */
class Interpreter(
  private val program: Program,
  private val keyPrefix: String,
  private val instance: Instance,
  private val otherLocker: SuspendingLocker,
) {
  /**
   * What surrounds a step.
   *
   * @property protecting the holders whose locks must outlast the step
   */
  private data class Frame(
    val around: List<Holder> = listOf(),
    val protecting: List<Holder> = listOf(),
  )

  private class PlannedFailure : RuntimeException()

  val oracle = Oracle()

  /** Counts the follow-up jobs that ask while the cancelled work still has its lock. */
  val followUps = AtomicInteger()
  private val service = instance.service
  private val locker = instance.locker
  private val background = CoroutineScope(SupervisorJob() + Dispatchers.Default)
  private val running = AtomicInteger()
  private val grants = AtomicInteger()

  @Volatile private var isClosing = false

  private val Key.name get() = "$keyPrefix$this"

  suspend fun run() {
    program.requests.forEach { start { run(listOf(it), Frame()) } }
    program.closeAfter?.let {
      start {
        delay(it)
        isClosing = true
        locker.reactive.close().awaitSingleOrNull()
      }
    }
    awaitOrReport("the program hangs") { running.get() == 0 }
    for (key in keysToRelease()) {
      awaitOrReport(
        "$key is left",
      ) { otherLocker.reactive.inspect(key).awaitSingleOrNull() == null }
    }
  }

  /** A closing locker does not wait for a lost lock, whose second key is then left to expire. */
  private fun keysToRelease(): List<String> {
    val lost = oracle.keysThatMayBeLost()
    val withSecondKey = oracle.keys().filterNot { program.closeAfter != null && it in lost }
    return oracle.keys().map { it.name } + withSecondKey.map { it.name + SECOND_KEY }
  }

  private suspend fun awaitOrReport(
    fault: String,
    condition: suspend () -> Boolean,
  ) {
    withTimeoutOrNull(2 * Instance.LONGEST_WAIT.toMillis()) {
      while (!condition()) {
        delay(10)
      }
    } ?: oracle.report(fault)
  }

  private fun start(
    context: CoroutineContext = EmptyCoroutineContext,
    body: Body,
  ) {
    running.incrementAndGet()
    background
      .launch(context) { runCatching { body() }.onFailure(::check) }
      .invokeOnCompletion { running.decrementAndGet() }
  }

  private fun check(error: Throwable) {
    val isExpected =
      when (error) {
        is CancellationException, is PlannedFailure -> {
          true
        }

        is LockLostException -> {
          oracle.keysThatMayBeLost().any { it.name in error.keys() }
        }

        is LockerClosedException -> {
          isClosing
        }

        else -> {
          false
        }
      }
    if (!isExpected) {
      oracle.report(error.toString())
    }
  }

  /** Checks errors here too, because nobody receives those of a cancelled function. */
  private suspend fun run(
    steps: List<Step>,
    frame: Frame,
  ) {
    running.incrementAndGet()
    try {
      runCatching { steps.forEach { run(it, frame) } }.onFailure(::check).getOrThrow()
    } finally {
      running.decrementAndGet()
    }
  }

  private suspend fun run(
    step: Step,
    frame: Frame,
  ) {
    when (step) {
      is Work -> work(step, frame)
      is Scope -> scope(step, frame)
      is Call -> call(step)
      is Reenter -> reenter(step, frame)
      is Proxied -> service.proxied { run(step.body, frame) }
      is Dispatch -> dispatch(step) { run(step.body, frame) }
      is Fork -> fork(step, frame)
      is TimeLimit -> withTimeoutOrNull(step.millis) { run(step.body, frame) }
      is Finally -> withCleanup(step.body, frame) { run(step.cleanup, frame) }
      is FollowUp -> followUp(step)
      is Catch -> catching(step, frame)
      is Throw -> throw PlannedFailure()
      is Lose -> lose(step)
    }
  }

  private suspend fun work(
    step: Work,
    frame: Frame,
  ) {
    suspend fun checked(action: Body) =
      try {
        frame.protecting.forEach(oracle::onWork)
        action()
      } finally {
        frame.protecting.forEach(oracle::onWork)
      }
    if (step.blocks) {
      withContext(BLOCKING) { checked { Thread.sleep(step.millis) } }
    } else {
      checked { delay(step.millis) }
    }
  }

  private suspend fun scope(
    step: Scope,
    frame: Frame,
  ) {
    val kind = step.kind
    val holder = Holder(kind.name, step.key, kind.reads)
    // The outer locks do not wait for a function that continues through finishOnCancel.
    val outer = if (kind == Scope.Kind.LOCKED_FINISH) listOf() else frame.protecting
    oracle.onRequest(holder)
    underLock(kind, step.key.name) {
      onGrant(holder)
      run(step.body, Frame(frame.around + holder, outer + holder))
    }
  }

  private suspend fun underLock(
    kind: Scope.Kind,
    key: String,
    body: Body,
  ) {
    when (kind) {
      Scope.Kind.WITH_LOCK -> locker.withLock(key) { body() }
      Scope.Kind.TRY_WITH_LOCK -> locker.tryWithLock(key) { body() }
      Scope.Kind.READ_LOCK -> locker.withLock(key, locker.options { shared = true }) { body() }
      Scope.Kind.FENCED_LOCK -> locker.withLock(key, locker.options { fenced = true }) { body() }
      Scope.Kind.TWO_KEYS -> locker.withLock(listOf(key, key + SECOND_KEY)) { body() }
      Scope.Kind.FLOW -> flow { emit(body()) }.withLock(locker, key).collect()
      Scope.Kind.LOCKED -> service.locked(key, body)
      Scope.Kind.LOCKED_READ -> service.reading(key, body)
      Scope.Kind.LOCKED_SKIP -> service.skipping(key, body)
      Scope.Kind.LOCKED_FINISH -> service.finishing(key, body)
    }
  }

  private fun onGrant(holder: Holder) {
    oracle.onGrant(holder)
    val rivalLocker = if (grants.incrementAndGet() % 2 == 0) locker else otherLocker
    start {
      val rival = Holder("rival", holder.key, reads = false)
      oracle.onRequest(rival)
      rivalLocker.withLock(holder.key.name) { lock ->
        lock.token() // Prevents a local handoff, which could pass a deleted key to the next rival.
        oracle.onGrant(rival)
        work(Work(millis = 1, blocks = false), Frame(protecting = listOf(rival)))
      }
    }
  }

  private suspend fun call(step: Call) {
    val key = step.key.name
    val holder = Holder(step.kind.name, step.key, reads = false)
    val body =
      Mono
        .delay(Duration.ofMillis(3))
        .doFirst { onGrant(holder) }
        .doOnNext { oracle.onWork(holder) }
    oracle.onRequest(holder)
    when (step.kind) {
      Call.Kind.AWAITED_MONO -> service.mono(key, body).awaitSingleOrNull()
      Call.Kind.BLOCKED_MONO -> withContext(BLOCKING) { service.mono(key, body).block() }
      Call.Kind.FUTURE -> service.future(key, body).await()
      Call.Kind.BLOCKING -> withContext(BLOCKING) { service.blocking(key, body) }
    }
  }

  private suspend fun reenter(
    step: Reenter,
    frame: Frame,
  ) {
    val options = locker.options { shared = frame.around.last { it.key == step.key }.reads }
    instance.reentrant.withLock(step.key.name, options) { run(step.body, frame) }
  }

  private suspend fun dispatch(
    step: Dispatch,
    body: Body,
  ) = when (step.on) {
    Dispatch.Dispatcher.DEFAULT -> withContext(Dispatchers.Default) { body() }
    Dispatch.Dispatcher.UNCONFINED -> withContext(Dispatchers.Unconfined) { body() }
    Dispatch.Dispatcher.FLOW_ON -> flow { emit(body()) }.flowOn(BLOCKING).collect()
  }

  private suspend fun fork(
    step: Fork,
    frame: Frame,
  ) = coroutineScope {
    launch { run(step.child, frame) }
    run(step.parent, frame)
  }

  private suspend fun withCleanup(
    body: List<Step>,
    frame: Frame,
    cleanup: Body,
  ) = try {
    run(body, frame)
  } finally {
    withContext(NonCancellable) { cleanup() }
  }

  private suspend fun followUp(step: FollowUp) {
    val scope = currentCoroutineContext().job
    val lock = checkNotNull(HeldLock.current())
    start(currentCoroutineContext().minusKey(Job) + Dispatchers.Default) {
      delay(step.after)
      if (scope.isCancelled && lock.isValid) {
        followUps.incrementAndGet()
      }
      run(listOf(step.request), Frame())
    }
  }

  private suspend fun catching(
    step: Catch,
    frame: Frame,
  ) {
    runCatching { run(step.body, frame) }.onFailure { if (it !is PlannedFailure) throw it }
  }

  private suspend fun lose(step: Lose) =
    withContext(NonCancellable) {
      oracle.beforeDeletion(step.key)
      locker.reactive
        .forceRelease(step.key.name)
        // A close does not wait for this call, and may end the connection before the reply.
        .onErrorMap({ it is LockStoreException && isClosing }) {
          LockerClosedException(setOf(step.key.name))
        }.awaitSingleOrNull()
      oracle.afterDeletion(step.key)
      if (step.isNoticed) {
        val lock = HeldLock.current()
        checkNotNull(lock).extend(Duration.ofMinutes(10)).onErrorComplete().awaitSingleOrNull()
      }
    }

  private companion object {
    const val SECOND_KEY = "-b"

    /** Has enough threads for all blocking steps, which may wait for each other. */
    val BLOCKING = Dispatchers.IO.limitedParallelism(1_000)
  }
}
