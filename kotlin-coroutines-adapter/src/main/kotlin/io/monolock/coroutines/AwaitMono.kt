// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.Lock
import io.monolock.LockOptions
import kotlinx.coroutines.CancellableContinuation
import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.reactor.ReactorContext
import kotlinx.coroutines.suspendCancellableCoroutine
import org.reactivestreams.Subscription
import reactor.core.CoreSubscriber
import reactor.core.Disposables
import reactor.core.publisher.Mono
import reactor.util.context.Context
import java.util.concurrent.CompletableFuture
import kotlin.coroutines.resume
import kotlin.coroutines.resumeWithException

/**
 * Awaits an acquisition. If the coroutine is cancelled between grant and dispatch, the lock is
 * released, unless other callers may hold the keys through a caller-supplied token.
 */
internal suspend fun Mono<Lock>.awaitLock(options: LockOptions): Lock? =
  await { unused ->
    if (options.token().isEmpty) {
      unused.release().subscribe({}, {}) // the locker retries and reports a failed release
    }
  }

/** Awaits a waiting acquisition, which either emits a lock or fails. */
internal suspend fun Mono<Lock>.awaitGranted(options: LockOptions): Lock =
  checkNotNull(awaitLock(options)) { "ReactiveLocker.acquire completed without a lock" }

/**
 * Awaits an acquisition for a scope. The lock is refreshed from the grant on, because a busy
 * dispatcher may resume the coroutine much later.
 */
internal suspend fun <L : Lock?> Mono<Lock>.refreshedUntilResumed(
  await: suspend Mono<Lock>.() -> L,
): L {
  val refresh = Disposables.swap()
  try {
    // the scope reports a loss
    return doOnNext {
      refresh.update(
        it.keepAlive<Any>().onErrorComplete().subscribe({}, {}),
      )
    }.await()
  } finally {
    refresh.dispose()
  }
}

internal suspend fun reactorContext(): Context =
  currentCoroutineContext()[ReactorContext]?.context ?: Context.empty()

/**
 * Subscribes with the caller's Reactor context and returns the value, or null.
 *
 * The functions of kotlinx-coroutines-reactor drop a value if the coroutine is cancelled before it
 * is dispatched, and they read service files on first use, possibly on a non-blocking thread. The
 * `resume` overload with a cancellation handler is avoided because it changed in coroutines 1.9.
 *
 * @param onUndelivered receives a value that the cancelled caller will never see
 */
internal suspend fun <T : Any> Mono<T>.await(onUndelivered: (T) -> Unit = {}): T? {
  val context = reactorContext()
  val emitted = CompletableFuture<T>()
  try {
    return suspendCancellableCoroutine { subscribe(AwaitingSubscriber(it, context, emitted)) }
  } catch (e: CancellationException) {
    emitted.thenAccept(onUndelivered)
    throw e
  }
}

private class AwaitingSubscriber<T : Any>(
  private val continuation: CancellableContinuation<T?>,
  private val context: Context,
  private val emitted: CompletableFuture<T>,
) : CoreSubscriber<T> {
  override fun currentContext(): Context = context

  override fun onSubscribe(subscription: Subscription) {
    continuation.invokeOnCancellation { subscription.cancel() }
    subscription.request(1)
  }

  override fun onNext(value: T) {
    emitted.complete(value)
    continuation.resume(value)
  }

  override fun onComplete() {
    if (!emitted.isDone) {
      continuation.resume(null)
    }
  }

  override fun onError(e: Throwable) {
    continuation.resumeWithException(e)
  }
}
