// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static org.springframework.transaction.TransactionDefinition.PROPAGATION_SUPPORTS;

import java.util.ArrayList;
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
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionException;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.reactive.GenericReactiveTransaction;
import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.transaction.support.DefaultTransactionDefinition;
import org.springframework.transaction.support.ResourceHolder;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.ReflectionUtils;
import reactor.util.context.ContextView;

/**
 * Tells whether a manager's transaction encloses that of another manager. Spring's synchronization
 * belongs to the innermost transaction and does not name its manager, so this listens to them all.
 * It records nothing in an application with one manager.
 */
final class NestedManagers {

  /**
   * @param owner the thread of a blocking transaction; for a reactive one, the resource that its
   *     manager binds to the flow, if that is known
   */
  private record Open(
      TransactionManager manager, @Nullable Object owner, long number, boolean readOnly) {}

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
  boolean isOuterOnThread(TransactionManager candidate) {
    if (!(candidate instanceof PlatformTransactionManager manager)) {
      return false;
    }
    List<Open> ofThread = find(each -> Thread.currentThread().equals(each.owner()));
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

  /**
   * Returns whether the manager has a writable transaction that is not a reactive flow's innermost.
   * The resource of a suspended transaction is not bound.
   */
  boolean isOuterIn(ContextView flow, TransactionManager manager) {
    TransactionContext context = flow.getOrDefault(TransactionContext.class, null);
    if (context == null) {
      return false;
    }
    List<Open> ofFlow =
        find(each -> each.owner() != null && context.getResources().containsValue(each.owner()));
    Open own = latest(ofFlow.stream().filter(of(manager)).toList());
    return own != null
        && !own.readOnly()
        && !(context.isActualTransactionActive() && own.equals(latest(ofFlow)));
  }

  /** A listener is not given the flow, and Spring has no accessor for a transaction's resource. */
  private static @Nullable Object resourceOf(TransactionExecution execution) {
    if (!(execution instanceof GenericReactiveTransaction reactive)) {
      return null;
    }
    Object transaction = reactive.getTransaction();
    List<@Nullable Object> resources = new ArrayList<>();
    ReflectionUtils.doWithFields(
        transaction.getClass(),
        field -> resources.add(field.trySetAccessible() ? field.get(transaction) : null),
        field -> ResourceHolder.class.isAssignableFrom(field.getType()));
    return resources.isEmpty() ? null : resources.get(0);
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
    Object owner =
        manager instanceof PlatformTransactionManager
            ? Thread.currentThread()
            : resourceOf(transaction);
    open.put(transaction, new Open(manager, owner, ++lastNumber, transaction.isReadOnly()));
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
