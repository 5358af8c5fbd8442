// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.reactor.internal.ThreadBinding
import io.monolock.reactor.internal.UnjoinedWork
import kotlin.coroutines.Continuation
import kotlin.coroutines.CoroutineContext
import kotlin.coroutines.intrinsics.startCoroutineUninterceptedOrReturn
import kotlin.coroutines.intrinsics.suspendCoroutineUninterceptedOrReturn
import kotlin.coroutines.jvm.internal.CoroutineStackFrame

/**
 * Starts the block, and later resumes the caller, under a [ThreadBinding] that ends at the next
 * suspension. The `flowOn` of kotlinx.coroutines 1.11 does not restore a thread when it suspends,
 * so unrelated callers would find a binding that it had opened.
 */
internal suspend fun UnjoinedWork.onBoundThread(block: suspend () -> Unit): Unit =
  suspendCoroutineUninterceptedOrReturn { caller ->
    bound { block.startCoroutineUninterceptedOrReturn(BoundContinuation(this, caller)) }
  }

private inline fun <T> UnjoinedWork.bound(action: () -> T): T {
  val restore = ThreadBinding.open(this)
  try {
    return action()
  } finally {
    restore.run()
  }
}

/** Is a stack frame, because `withContext` walks the frames to restore thread-local values. */
private class BoundContinuation(
  private val work: UnjoinedWork,
  private val caller: Continuation<Unit>,
) : Continuation<Unit>,
  CoroutineStackFrame {
  override val context: CoroutineContext get() = caller.context
  override val callerFrame: CoroutineStackFrame? get() = caller as? CoroutineStackFrame

  override fun resumeWith(result: Result<Unit>) = work.bound { caller.resumeWith(result) }

  override fun getStackTraceElement(): StackTraceElement? = null
}
