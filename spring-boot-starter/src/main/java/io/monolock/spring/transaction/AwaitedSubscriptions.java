// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import java.lang.StackWalker.StackFrame;
import java.util.Set;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * Tells whether a thread waits for the acquisition that it subscribes to. A detached subscription
 * does not belong to the thread's blocking transaction. Reactor does not tell a publisher how it is
 * consumed, so the innermost call that starts a subscription decides.
 */
final class AwaitedSubscriptions {

  private static final Set<String> PUBLISHERS =
      Set.of("reactor.core.publisher.Mono", "reactor.core.publisher.Flux");

  private static final Set<String> CALLBACK_RUNNERS =
      Set.of("reactor.core.", "kotlinx.coroutines.", "java.util.concurrent.CompletableFuture");

  private static final String TRANSACTION = "org.springframework.transaction.";

  private AwaitedSubscriptions() {}

  static boolean isAwaited(ContextView subscriber) {
    // BlockingLocker names the thread that waits.
    return Thread.currentThread().equals(subscriber.getOrDefault(Thread.class, null))
        || StackWalker.getInstance()
            .walk(frames -> frames.filter(frame -> waits(frame) || detaches(frame)).findFirst())
            .filter(AwaitedSubscriptions::waits)
            .isPresent();
  }

  /**
   * Returns whether the transaction's own code makes the current call, and not a callback of
   * detached work that this thread happens to complete or cancel.
   */
  static boolean isOwnCall() {
    return isAwaited(Context.empty())
        || StackWalker.getInstance()
            .walk(
                frames ->
                    frames
                        .map(StackFrame::getClassName)
                        .takeWhile(type -> !type.startsWith(TRANSACTION))
                        .noneMatch(type -> CALLBACK_RUNNERS.stream().anyMatch(type::startsWith)));
  }

  private static boolean waits(StackFrame frame) {
    String type = frame.getClassName();
    return PUBLISHERS.contains(type)
        ? frame.getMethodName().startsWith("block")
        : (type.equals("reactor.core.publisher.BlockingIterable")
            || (type.startsWith("kotlinx.coroutines.")
                && frame.getMethodName().startsWith("runBlocking")));
  }

  /** A call that waits further out than the transaction waits for something else. */
  private static boolean detaches(StackFrame frame) {
    String type = frame.getClassName();
    return PUBLISHERS.contains(type)
        ? frame.getMethodName().equals("subscribeWith")
        : type.startsWith(TRANSACTION);
  }
}
