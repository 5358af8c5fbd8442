// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.spring.transaction.Transactions;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the checks that need other beans, once for each method: at startup, or at the first call of
 * a class that is created later, such as a lazy or prototype bean.
 */
final class DeclarationChecks {

  private static final Logger LOG = LoggerFactory.getLogger(DeclarationChecks.class);

  private final LockedMethods methods;
  private final @Nullable Transactions transactions;
  private final UnsafeDeclarations unsafe;
  private final Set<LockedMethod> checked = ConcurrentHashMap.newKeySet();
  private volatile boolean started;

  DeclarationChecks(
      LockedMethods methods, @Nullable Transactions transactions, UnsafeDeclarations unsafe) {
    this.methods = methods;
    this.transactions = transactions;
    this.unsafe = unsafe;
  }

  void atStartup() {
    methods.forEach(this::check);
    started = true;
  }

  /** Never fails, because a method that is invalid must not break the others of its class. */
  void beforeCall(LockedMethod called) {
    if (started && !checked.contains(called)) {
      methods.forEach(
          method -> {
            if (method.beanClass().equals(called.beanClass())) {
              tryCheck(method);
            }
          });
    }
  }

  private void tryCheck(LockedMethod method) {
    try {
      check(method);
    } catch (RuntimeException e) {
      LOG.debug("Cannot check {}", method, e);
    }
  }

  private void check(LockedMethod method) {
    if (!checked.add(method)) {
      return;
    }
    if (transactions != null) {
      transactions.register(
          method.declaration(),
          method.options(LockSettings.ANY_DEFAULTS, 1),
          method.result().blocks());
    }
    unsafe.warnAbout(method);
  }
}
