// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.spring.SkipObserver;
import io.monolock.spring.jobs.JobSource.JobLock;
import java.lang.reflect.Method;
import java.util.Collection;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;

/** The lock of a scheduled method. */
record LockOfJob(
    LockedMethods methods,
    LockedMethod method,
    @Nullable Object target,
    ObjectProvider<SkipObserver> observers)
    implements JobLock {

  @Override
  public boolean runsOncePerTrigger() {
    LockOptions options = method.options(locker().defaults(), 1);
    boolean asksToWait =
        method.settings().sets("waitAtMost")
            && !options.waitAtMost().isZero()
            && !method.mayBeSkipped();
    return !asksToWait
        && options.permits() == 1
        && !method.settings().sets("permits")
        && method.fallbacks().stream().allMatch(Fallback::handlesOutage);
  }

  @Override
  public Method lockedMethod() {
    return method.method();
  }

  @Override
  public ReactiveLocker locker() {
    return methods.lockerOf(method);
  }

  @Override
  public Collection<String> keys() {
    return method
        .attributes()
        .get()
        .keys()
        .evaluate(target, new Object[method.method().getParameterCount()]);
  }

  @Override
  public void announceSkips() {
    if (!method.mayBeSkipped()) {
      observers.forEach(observer -> observer.maySkip(method.method()));
    }
  }
}
