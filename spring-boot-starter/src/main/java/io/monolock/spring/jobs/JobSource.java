// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.jobs;

import io.monolock.ReactiveLocker;
import java.lang.reflect.Method;
import java.util.Collection;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** What jobs need to know from the lock advice, which depends on this package. */
public interface JobSource {

  /** The lock of a method. Each part is evaluated when it is asked for. */
  interface JobLock {

    /** Returns false if the annotation asks for a run on each instance that gets the lock. */
    boolean runsOncePerTrigger();

    /** Returns the method as the lock advice knows it. */
    Method lockedMethod();

    /** Returns the locker. */
    ReactiveLocker locker();

    /** Evaluates the keys. */
    Collection<String> keys();

    /** Announces to the observers that calls may be skipped. */
    void announceSkips();
  }

  /** Returns the lock of a bean's method, if it has one. */
  Optional<JobLock> lockOf(Method method, Class<?> type, @Nullable Object target);
}
