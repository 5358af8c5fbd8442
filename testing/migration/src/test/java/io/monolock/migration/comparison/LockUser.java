// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** A thread of a {@link LockInstance}. It obtains the lock again for each call. */
final class LockUser {

  private final Deployment deployment;
  private final LockInstance instance;
  private final Worker worker;

  LockUser(Deployment deployment, LockInstance instance, String name) {
    this.deployment = deployment;
    this.instance = instance;
    this.worker = deployment.worker(name);
  }

  /** Returns another thread of the same instance. */
  LockUser sibling() {
    return new LockUser(deployment, instance, "sibling");
  }

  LockUser withInterruptFlag() {
    worker.setInterruptFlag();
    return this;
  }

  Worker.Call lock() {
    return worker.run("lock", instance.obtain()::lock);
  }

  Worker.Call lockWithFixedLease(Duration lease) {
    return worker.run("lock", () -> instance.lockWithFixedLease(lease));
  }

  Worker.Call lockInterruptibly() {
    return worker.run("lockInterruptibly", instance.obtain()::lockInterruptibly);
  }

  Worker.Call tryLock() {
    return worker.call("tryLock", () -> instance.obtain().tryLock());
  }

  Worker.Call tryLock(Duration wait) {
    return worker.call(
        "tryLock", () -> instance.obtain().tryLock(wait.toMillis(), TimeUnit.MILLISECONDS));
  }

  Worker.Call isHeld() {
    return worker.call("isHeld", instance::isHeldByCurrentThread);
  }

  Worker.Call unlock() {
    return worker.run("unlock", instance.obtain()::unlock);
  }

  void shutDownInstance() {
    instance.shutDown();
  }
}
