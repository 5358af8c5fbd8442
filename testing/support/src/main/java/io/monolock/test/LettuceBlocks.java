// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.util.AbstractQueue;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.locks.ReentrantLock;
import reactor.blockhound.BlockHound;
import reactor.blockhound.BlockingOperationError;
import reactor.blockhound.integration.BlockHoundIntegration;

/**
 * A BlockHound integration that allows known harmless blocking calls in Lettuce, Netty and the JDK.
 * Other violations are printed as well as thrown, because Netty and Lettuce can swallow the error.
 */
public final class LettuceBlocks implements BlockHoundIntegration {

  /** The request queue, and the superclass through which its {@code add} calls {@code offer}. */
  private static final Set<String> QUEUE_CLASSES =
      Set.of(ArrayBlockingQueue.class.getName(), AbstractQueue.class.getName());

  /** Created by BlockHound. */
  public LettuceBlocks() {}

  @Override
  public void applyTo(BlockHound.Builder builder) {
    // reads certificates from files
    builder.allowBlockingCallsInside(
        "io.lettuce.core.SslConnectionBuilder$SslChannelInitializer", "initializeSSLEngine");
    // takes a briefly held lock; an error thrown there would corrupt its writer count, and the next
    // writer would wait indefinitely
    builder.allowBlockingCallsInside("io.lettuce.core.protocol.SharedLock", "incrementWriters");
    builder.allowBlockingCallsInside("io.lettuce.core.protocol.SharedLock", "doExclusive");
    // these take briefly held locks
    String allocator = "io.netty.buffer.AdaptiveByteBufAllocator";
    builder.allowBlockingCallsInside(allocator, "newDirectBuffer");
    builder.allowBlockingCallsInside(allocator, "newHeapBuffer");
    builder.allowBlockingCallsInside("io.netty.buffer.AdaptivePoolingAllocator", "allocate");
    builder.allowBlockingCallsInside("io.netty.buffer.AbstractReferenceCountedByteBuf", "release");
    // an executor's queue: the submitting thread may contend with the worker that takes a task
    builder.allowBlockingCallsInside("java.util.concurrent.LinkedBlockingQueue", "offer");
    builder.blockingMethodCallback(
        method -> {
          Error blocking = new BlockingOperationError(method);
          List<String> callers = mutexCallers(blocking.getStackTrace());
          if (!isRequestQueue(callers) && !isLettuceInternalContention(callers)) {
            blocking.printStackTrace();
            throw blocking;
          }
        });
  }

  /** Returns the classes that wait for a mutex, innermost first, or none for other blocking. */
  private static List<String> mutexCallers(StackTraceElement[] stack) {
    return Arrays.stream(stack)
        .map(StackTraceElement::getClassName)
        .dropWhile(name -> !name.equals(ReentrantLock.class.getName()))
        .skip(1)
        .toList();
  }

  /**
   * With {@code requestQueueSize}, every write takes the mutex of a bounded queue. An error thrown
   * while waiting for a mutex leaves a dead waiter behind, which blocks all later ones.
   */
  private static boolean isRequestQueue(List<String> callers) {
    int endpoint = callers.indexOf("io.lettuce.core.protocol.DefaultEndpoint");
    return endpoint > 0 && QUEUE_CLASSES.containsAll(callers.subList(0, endpoint));
  }

  /**
   * Whether Lettuce waits for one of its own mutexes, outside any call from Monolock. Its event
   * loops contend for them briefly, and an error there makes topology discovery drop a healthy
   * server.
   */
  private static boolean isLettuceInternalContention(List<String> callers) {
    return !callers.isEmpty()
        && callers.get(0).startsWith("io.lettuce.")
        && callers.stream().noneMatch(name -> name.startsWith("io.monolock."));
  }
}
