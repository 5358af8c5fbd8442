// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.reactor.LockOperators
import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.Deferred
import kotlinx.coroutines.Job
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.TimeoutCancellationException
import kotlinx.coroutines.async
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.reactor.ReactorContext
import kotlinx.coroutines.withContext
import reactor.core.publisher.Mono
import reactor.core.publisher.MonoSink
import reactor.util.context.Context
import kotlin.coroutines.CoroutineContext

/**
 * Runs a server's request handler so that a client's disconnect does not stop it once it has taken
 * a lock. The caller's cancellation counts as the disconnect, and follows the rules of
 * [LockOperators.finishOnDisconnect]. WebFlux with the Spring Boot starter does not need this
 * function.
 *
 * It returns or throws only after [handler] and its children have completed. A cancelled caller
 * gets a [CancellationException], and a failure of the handler that continued is logged. A failure
 * of a handler that was itself cancelled is thrown, as by `coroutineScope`.
 *
 * @return the handler's value
 */
public suspend fun <T> finishOnDisconnect(handler: suspend CoroutineScope.() -> T): T {
  val work = DetachedHandler(currentCoroutineContext(), handler)
  try {
    Mono.create(work::start).transform(LockOperators.finishOnDisconnect()).await()
  } finally {
    withContext(NonCancellable) { work.join() }
  }
  return work.await()
}

/** Runs a handler outside its caller's job, so that only its subscription can cancel it. */
private class DetachedHandler<T>(
  private val caller: CoroutineContext,
  private val handler: suspend CoroutineScope.() -> T,
) {
  private lateinit var work: Deferred<T>

  @Volatile private var isCancelled = false

  fun start(sink: MonoSink<Unit>) {
    val detached = caller + Job() + ReactorContext(Context.of(sink.contextView()))
    work = CoroutineScope(detached).async(start = CoroutineStart.LAZY, block = handler)
    sink.onCancel {
      isCancelled = true
      work.cancel()
    }
    work.invokeOnCompletion { cause ->
      if (cause != null && cause.isFailure() && !isCancelled) sink.error(cause) else sink.success()
    }
    work.start()
  }

  /** Waits for the end, and throws a failure that the cancelled subscription could not report. */
  suspend fun join() {
    val cause = runCatching { work.await() }.exceptionOrNull()
    if (cause != null && cause.isFailure() && isCancelled) {
      throw cause
    }
  }

  suspend fun await(): T = work.await()

  /** Nobody else would learn of a timeout after a disconnect. */
  private fun Throwable.isFailure() =
    this !is CancellationException || this is TimeoutCancellationException
}
