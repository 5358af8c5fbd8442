// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.reactor.LockOperators
import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.Deferred
import kotlinx.coroutines.Job
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.async
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.reactor.ReactorContext
import kotlinx.coroutines.withContext
import reactor.core.publisher.Mono
import reactor.util.context.Context

/**
 * Runs a server's request handler so that a client's disconnect does not stop it once it has taken
 * a lock. The caller's cancellation counts as the disconnect, and follows the rules of
 * [LockOperators.finishOnDisconnect]. WebFlux with the Spring Boot starter does not need this
 * function.
 *
 * It returns or throws only after [handler] and its children have completed.
 *
 * @return the handler's value
 */
public suspend fun <T> finishOnDisconnect(handler: suspend CoroutineScope.() -> T): T {
  val caller = currentCoroutineContext()
  var work: Deferred<T>? = null
  val request =
    Mono.create<Unit> { sink ->
      val detached = caller + Job() + ReactorContext(Context.of(sink.contextView()))
      val started = CoroutineScope(detached).async(start = CoroutineStart.LAZY, block = handler)
      work = started
      sink.onCancel { started.cancel() }
      started.invokeOnCompletion { failure ->
        if (failure == null || failure is CancellationException) {
          sink.success()
        } else {
          sink.error(failure)
        }
      }
      started.start()
    }
  try {
    request.transform(LockOperators.finishOnDisconnect()).await()
  } finally {
    withContext(NonCancellable) { work?.join() }
  }
  return checkNotNull(work).await()
}
