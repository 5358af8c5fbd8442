// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static org.springframework.transaction.TransactionDefinition.PROPAGATION_SUPPORTS;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.WeakHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.ReactiveTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionException;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.transaction.reactive.TransactionContextManager;
import org.springframework.transaction.support.DefaultTransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;
import reactor.core.publisher.Mono;

/**
 * Tells whether a manager's transaction encloses that of another manager. Spring's synchronization
 * belongs to the innermost transaction and does not name its manager, so this listens to them all.
 * It records nothing in an application with one manager.
 */
final class NestedManagers {

  /**
   * @param thread null for a reactive transaction
   */
  private record Open(
      TransactionManager manager,
      @Nullable Thread thread,
      long number,
      boolean readOnly,
      boolean committing) {}

  /** Joins an existing transaction, and never starts one. */
  private static final TransactionDefinition JOIN = joinDefinition();

  private final AtomicInteger managers = new AtomicInteger();

  // Guarded by this. Weak, because Spring skips its listeners on some error paths.
  private final Map<TransactionExecution, Open> open = new WeakHashMap<>();
  private long lastNumber;

  private static TransactionDefinition joinDefinition() {
    var definition = new DefaultTransactionDefinition(PROPAGATION_SUPPORTS);
    definition.setReadOnly(true);
    return definition;
  }

  TransactionExecutionListener listenerFor(TransactionManager manager) {
    managers.incrementAndGet();
    return new Listener(manager);
  }

  boolean arePossible() {
    return managers.get() > 1;
  }

  /** Returns whether the manager has a writable transaction that is not the thread's innermost. */
  boolean isOuterOnThread(PlatformTransactionManager manager) {
    List<Open> ofThread = find(each -> Thread.currentThread().equals(each.thread()));
    Open own = latest(ofThread.stream().filter(of(manager)).toList());
    if (own == null || own.readOnly() || own.equals(latest(ofThread))) {
      return false;
    }
    try {
      // Only the manager knows whether it has suspended that transaction.
      return Boolean.TRUE.equals(
          new TransactionTemplate(manager, JOIN).execute(TransactionExecution::hasTransaction));
    } catch (TransactionException e) {
      return false; // The transaction will roll back.
    }
  }

  /** Emits whether the manager has a transaction in that context, and leaves the context as is. */
  static Mono<Boolean> hasTransaction(
      ReactiveTransactionManager manager, TransactionContext context) {
    return TransactionContextManager.currentContext()
        .doOnNext(copy -> copy.getResources().putAll(context.getResources()))
        .then(Mono.defer(() -> manager.getReactiveTransaction(JOIN)))
        .map(TransactionExecution::hasTransaction)
        .contextWrite(TransactionContextManager.createTransactionContext());
  }

  /**
   * Returns whether the manager has a writable transaction, but the reactive commit that is now
   * ending is another manager's. A listener cannot tell flows apart, so the answer is also false
   * while the manager commits in another flow.
   */
  boolean isOuterAtCommit(ReactiveTransactionManager manager) {
    List<Open> own = find(of(manager));
    return own.stream().anyMatch(each -> !each.readOnly())
        && own.stream().noneMatch(Open::committing);
  }

  private static Predicate<Open> of(TransactionManager manager) {
    Object target = Objects.requireNonNullElse(AopProxyUtils.getSingletonTarget(manager), manager);
    return each -> each.manager().equals(target);
  }

  private static @Nullable Open latest(List<Open> transactions) {
    return transactions.stream().max(Comparator.comparingLong(Open::number)).orElse(null);
  }

  private synchronized List<Open> find(Predicate<Open> test) {
    open.keySet().removeIf(TransactionExecution::isCompleted);
    return open.values().stream().filter(test).toList();
  }

  private synchronized void add(TransactionExecution transaction, TransactionManager manager) {
    Thread thread = manager instanceof PlatformTransactionManager ? Thread.currentThread() : null;
    open.put(transaction, new Open(manager, thread, ++lastNumber, transaction.isReadOnly(), false));
  }

  private synchronized void markCommitting(TransactionExecution transaction) {
    open.computeIfPresent(
        transaction,
        (same, was) -> new Open(was.manager(), was.thread(), was.number(), was.readOnly(), true));
  }

  private synchronized void remove(TransactionExecution transaction) {
    open.remove(transaction);
  }

  private final class Listener implements TransactionExecutionListener {
    private final TransactionManager manager;

    Listener(TransactionManager manager) {
      this.manager = manager;
    }

    @Override
    public void afterBegin(TransactionExecution transaction, @Nullable Throwable failure) {
      if (arePossible() && failure == null && transaction.isNewTransaction()) {
        add(transaction, manager);
      }
    }

    @Override
    public void beforeCommit(TransactionExecution transaction) {
      if (arePossible()) {
        markCommitting(transaction);
      }
    }

    @Override
    public void afterCommit(TransactionExecution transaction, @Nullable Throwable failure) {
      if (arePossible()) {
        remove(transaction);
      }
    }

    @Override
    public void afterRollback(TransactionExecution transaction, @Nullable Throwable failure) {
      afterCommit(transaction, failure);
    }
  }
}
