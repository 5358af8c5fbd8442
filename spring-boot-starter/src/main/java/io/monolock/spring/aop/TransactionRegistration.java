// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.spring.transaction.Transactions;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Registers each locked method with {@link Transactions} once: at startup, or at its first call if
 * its bean is created later. Registering looks up the transaction manager, which may be lazy too.
 */
final class TransactionRegistration {

  private static final Logger LOG = LoggerFactory.getLogger(TransactionRegistration.class);

  private final @Nullable Transactions transactions;
  private final Set<LockedMethod> registered = ConcurrentHashMap.newKeySet();
  private volatile boolean started;

  TransactionRegistration(@Nullable Transactions transactions) {
    this.transactions = transactions;
  }

  void atStartup(LockedMethods methods) {
    methods.forEach(this::register);
    started = true;
  }

  void beforeCall(LockedMethod method) {
    try {
      if (started) {
        register(method);
      }
    } catch (RuntimeException e) {
      // The call reports an invalid attribute itself, in the form that its result type requires.
      registered.remove(method);
      LOG.debug("Cannot register {}", method, e);
    }
  }

  private void register(LockedMethod method) {
    // Every call comes here, and only the lookup is lock-free.
    if (transactions != null && !registered.contains(method) && registered.add(method)) {
      transactions.register(
          method.declaration(),
          method.options(LockSettings.ANY_DEFAULTS, 1),
          method.result().blocks());
    }
  }
}
