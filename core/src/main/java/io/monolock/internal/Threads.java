// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal;

import java.lang.ref.WeakReference;
import java.security.PrivilegedAction;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import reactor.core.scheduler.NonBlocking;

/**
 * Creates all threads of this module. They are daemons, inherit no thread-locals, and have the
 * context class loader of their owner, whichever caller happens to start them.
 *
 * <p>The loader matters even on a thread that runs no application code. Reactor and Netty start
 * their shared threads on demand, and each keeps the loader of the thread that started it.
 */
public final class Threads {

  private static final @Nullable ClassLoader LIBRARY_LOADER = Threads.class.getClassLoader();

  /** For static threads, which may outlive an application. */
  public static final Threads OF_LIBRARY = new Threads(LIBRARY_LOADER);

  /** Weak, so that a pending task does not keep an undeployed application in memory. */
  private final WeakReference<@Nullable ClassLoader> loader;

  private Threads(@Nullable ClassLoader loader) {
    this.loader = new WeakReference<>(loader);
  }

  /**
   * Returns the factory for the application that is calling. An ancestor of the library's loader
   * cannot be an application's: the common pool has such a loader in an executable jar.
   */
  public static Threads ofCaller() {
    ClassLoader caller = Thread.currentThread().getContextClassLoader();
    for (ClassLoader each = LIBRARY_LOADER; each != null; each = each.getParent()) {
      if (each.equals(caller)) {
        return OF_LIBRARY;
      }
    }
    return new Threads(caller);
  }

  public Thread newThread(String name, Runnable task) {
    return withoutCallersClasses(() -> new Daemon(name, task, loader()));
  }

  /** Creates a thread on which Reactor rejects blocking calls. */
  public Thread newNonBlockingThread(String name, Runnable task) {
    return withoutCallersClasses(() -> new NonBlockingDaemon(name, task, loader()));
  }

  /** Before JDK 24, a thread's access control context keeps the loaders on its creator's stack. */
  @SuppressWarnings("removal") // Not called on the JDKs that may remove it.
  private static Thread withoutCallersClasses(Supplier<Thread> constructor) {
    return Runtime.version().feature() < 24
        ? java.security.AccessController.doPrivileged((PrivilegedAction<Thread>) constructor::get)
        : constructor.get();
  }

  /** Returns a task that gives a static thread this owner's loader while it runs. */
  public <T> Callable<T> withLoader(Callable<T> task) {
    return () -> {
      Thread thread = Thread.currentThread();
      ClassLoader previous = thread.getContextClassLoader();
      thread.setContextClassLoader(loader());
      try {
        return task.call();
      } finally {
        thread.setContextClassLoader(previous);
      }
    };
  }

  private @Nullable ClassLoader loader() {
    ClassLoader ofOwner = loader.get();
    return ofOwner != null ? ofOwner : LIBRARY_LOADER;
  }

  private static class Daemon extends Thread {
    Daemon(String name, Runnable task, @Nullable ClassLoader loader) {
      super(null, task, name, 0, /* inheritThreadLocals= */ false);
      setDaemon(true);
      setContextClassLoader(loader);
    }
  }

  private static final class NonBlockingDaemon extends Daemon implements NonBlocking {
    NonBlockingDaemon(String name, Runnable task, @Nullable ClassLoader loader) {
      super(name, task, loader);
    }
  }
}
