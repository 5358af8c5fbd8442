// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.spring.Locked;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.cache.Cache;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.concurrent.ConcurrentMapCache;
import org.springframework.cache.support.SimpleCacheManager;
import org.springframework.cache.transaction.TransactionAwareCacheDecorator;
import org.springframework.context.ApplicationContext;
import org.springframework.context.PayloadApplicationEvent;
import org.springframework.core.Ordered;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionalApplicationListenerAdapter;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** A caller's transaction keeps its locks until a transaction-aware cache has written. */
@ExtendWith(OutputCaptureExtension.class)
class TransactionAwareCacheTest extends JdbcTransactionFixture {

  private final List<String> events = new ArrayList<>();

  private final Cache cache =
      new TransactionAwareCacheDecorator(
          new ConcurrentMapCache("balances") {
            @Override
            public void put(Object key, Object value) {
              record("put");
            }

            @Override
            public void evict(Object key) {
              record("evict");
              if (key.equals("broken")) {
                throw new IllegalStateException("The cache is down");
              }
            }

            @Override
            public void clear() {
              record("clear");
            }
          });

  private void record(String event) {
    events.add(event + (instances.isLocked("a") ? " locked" : " free"));
  }

  private static void afterCommit(Runnable callback) {
    TransactionSynchronizationManager.registerSynchronization(
        new TransactionSynchronization() {
          @Override
          public void afterCommit() {
            callback.run();
          }
        });
  }

  /** JPA flushes at this point, and its entity listeners may write to a cache. */
  private static void duringCommit(Runnable callback) {
    TransactionSynchronizationManager.registerSynchronization(
        new TransactionSynchronization() {
          @Override
          public void beforeCompletion() {
            callback.run();
          }
        });
  }

  private void publishToListener() {
    var listener =
        new TransactionalApplicationListenerAdapter<PayloadApplicationEvent<String>>(
            event -> record("listener"));
    listener.setOrder(Ordered.HIGHEST_PRECEDENCE);
    listener.onApplicationEvent(new PayloadApplicationEvent<>(this, "event"));
  }

  private void inCallersTransaction(Runnable lockedWork) {
    service.inTransaction(() -> service.transactional(lockedWork));
  }

  @Test
  void lockEndsAfterLastWrite() {
    inCallersTransaction(
        () -> {
          publishToListener();
          cache.put("n", 1);
          afterCommit(() -> record("earlier callback"));
          cache.evict("n");
          cache.clear();
          afterCommit(() -> record("later callback"));
        });

    assertThat(events)
        .containsExactly(
            "put locked",
            "earlier callback locked",
            "evict locked",
            "clear locked",
            "later callback free",
            "listener free");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void callbackAfterLastWriteCanWaitForAnotherHolder(boolean writes, CapturedOutput output) {
    inCallersTransaction(
        () -> {
          if (writes) {
            cache.evict("n");
          }
          afterCommit(() -> CompletableFuture.runAsync(service::explicit).join());
          afterCommit(service::separate);
          afterCommit(() -> record("callback"));
        });

    assertThat(events).endsWith("callback free");
    assertThat(warnings(output)).isEmpty();
  }

  /** If the eviction came first, a reader would fill the cache from the outdated index. */
  @Test
  void evictionFollowsCallbackThatUpdatesTheCachedSource() {
    AtomicInteger index = new AtomicInteger(10);
    Cache prices = new ConcurrentMapCache("prices");
    Runnable reader = () -> prices.get("n", index::get);

    inCallersTransaction(
        () -> {
          afterCommit(
              () -> {
                CompletableFuture.runAsync(reader).join();
                index.set(20);
              });
          new TransactionAwareCacheDecorator(prices).evict("n");
        });

    assertThat(prices.get("n", index::get)).isEqualTo(20);
  }

  private CompletableFuture<Void> secondParty(Duration wait) {
    LockOptions options = locker.defaults().waitAtMost(wait);
    return CompletableFuture.runAsync(() -> blocking.withLock("a", options, lock -> "shipped"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void callbackThatDelaysReleaseIsReported(boolean writesDuringCommit, CapturedOutput output) {
    inCallersTransaction(
        () -> {
          afterCommit(() -> secondParty(Duration.ofMillis(1_200)).exceptionally(e -> null).join());
          if (writesDuringCommit) {
            duringCommit(() -> cache.evict("n"));
          } else {
            cache.evict("n");
          }
        });

    assertThat(events).containsExactly("evict locked");
    assertThat(warnings(output))
        .singleElement()
        .asString()
        .contains("[a]", "inTransaction", getClass().getName(), "returned after", "cache write");
  }

  @Test
  void callbackThatFailsAheadOfReleaseIsReportedOnce(CapturedOutput output) {
    Runnable work =
        () -> {
          afterCommit(() -> secondParty(Duration.ZERO).join());
          cache.put("n", 1);
        };
    for (int i = 0; i < 2; i++) {
      assertThatThrownBy(() -> inCallersTransaction(work))
          .hasCauseInstanceOf(LockNotAcquiredException.class);
    }

    assertThat(warnings(output))
        .singleElement()
        .asString()
        .contains("[a]", getClass().getName(), "failed after", "@TransactionalEventListener");
  }

  @Test
  void promptCallbackIsNotBlamedForFailedWrite(CapturedOutput output) {
    Runnable work =
        () -> {
          afterCommit(NO_OP);
          cache.evict("broken");
          cache.clear();
        };

    assertThatThrownBy(() -> inCallersTransaction(work)).hasMessage("The cache is down");
    assertThat(warnings(output)).isEmpty();
  }

  static class Balances {
    @Locked(key = "a")
    @CachePut("balances")
    public int fill() {
      return 1;
    }

    @Locked(key = "a")
    @CachePut("balances")
    @Transactional(propagation = Propagation.REQUIRES_NEW)
    public int fillSeparately() {
      return 1;
    }
  }

  @EnableCaching(order = Ordered.LOWEST_PRECEDENCE - 1) // outside the transaction advice
  static class Caches extends SimpleCacheManager {
    Caches(Cache cache) {
      setCaches(List.of(cache));
    }
  }

  private <T> T startWithCaches(Class<T> bean) {
    var application = new AtomicReference<ApplicationContext>();
    start(
        context -> {
          context.registerBean(Caches.class, cache);
          context.register(bean);
          application.set(context);
        });
    return application.get().getBean(bean);
  }

  @Test
  void readOnlyCallerKeepsLockOnlyForDeferredWrite() {
    Balances balances = startWithCaches(Balances.class);

    service.inReadOnlyTransaction(balances::fill);
    service.inReadOnlyTransaction(() -> service.lock("a", () -> cache.evict("n")));
    service.inReadOnlyTransaction(() -> blocking.withLock("a", lock -> clearCache()));
    service.inReadOnlyTransaction(
        () -> {
          cache.put("n", 1);
          service.lock("a", NO_OP);
        });

    assertThat(events).containsExactly("put locked", "evict locked", "clear locked", "put free");
  }

  private int clearCache() {
    cache.clear();
    return 0;
  }

  @Test
  void rollbackWritesNothing() {
    assertThatThrownBy(
            () ->
                inCallersTransaction(
                    () -> {
                      cache.put("n", 1);
                      throw new IllegalArgumentException("invalid");
                    }))
        .hasMessage("invalid");

    assertThat(events).isEmpty();
  }

  @Test
  void listenerFindsKeyFreeAfterFailedWrite() {
    assertThatThrownBy(
            () ->
                inCallersTransaction(
                    () -> {
                      publishToListener();
                      cache.evict("broken");
                    }))
        .hasMessage("The cache is down");

    assertThat(events).containsExactly("evict locked", "listener free");
  }

  @Test
  void writeThatIsRegisteredDuringCommitRunsUnderLock(CapturedOutput output) {
    service.inTransaction(
        () -> {
          publishToListener();
          service.transactional(() -> cache.put("n", 1));
          duringCommit(() -> cache.evict("n"));
        });

    assertThat(events).containsExactly("put locked", "evict locked", "listener free");
    assertThat(warnings(output)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void releaseAheadOfWriteIsReportedOnce(boolean startsTransaction, CapturedOutput output) {
    Runnable callback = startsTransaction ? () -> service.inNewTransaction(NO_OP) : service::read;
    for (int i = 0; i < 2; i++) {
      inCallersTransaction(
          () -> {
            afterCommit(callback);
            cache.evict("n");
          });
    }

    assertThat(events).containsExactly("evict free", "evict free");
    assertThat(warnings(output))
        .singleElement()
        .asString()
        .contains("[a]", "cache write", "inTransaction", "@TransactionalEventListener");
  }

  @Test
  void callThatJoinsNoTransactionWritesUnderItsLock() {
    Balances balances = startWithCaches(Balances.class);
    Runnable evict = () -> service.lock("a", () -> cache.evict("n"));

    service.inTransaction(
        () -> {
          cache.clear();
          balances.fillSeparately();
          service.outsideTransaction(evict);
        });

    assertThat(events).containsExactly("put locked", "evict locked", "evict free", "clear free");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void earlierPutOfTheCallerDoesNotOverrideSuchAWrite(boolean evicts) {
    Cache prices = new ConcurrentMapCache("prices");
    Cache deferring = new TransactionAwareCacheDecorator(prices);
    Runnable change = evicts ? () -> deferring.evict("n") : () -> deferring.put("n", 20);

    service.outsideTransaction(
        () -> {
          deferring.put("n", 10);
          service.lock("a", change);
        });

    assertThat(prices.get("n", () -> 20)).isEqualTo(20);
  }

  @Test
  void earlierPutInAnotherCacheEvictsNothing() {
    Cache receipts = new ConcurrentMapCache("receipts");

    service.outsideTransaction(
        () -> {
          cache.put("n", 10);
          service.lock("a", () -> new TransactionAwareCacheDecorator(receipts).put("n", 20));
        });

    assertThat(receipts.get("n", Integer.class)).isEqualTo(20);
  }
}
