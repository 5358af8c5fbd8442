// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLock;
import io.monolock.blocking.BlockingLocker;
import io.monolock.reactor.ReentrantLocker;
import io.monolock.spring.Instances;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** A lock that is acquired inside a JDBC transaction belongs to that transaction. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class CallerTransactionTest {

  private final Instances instances = new Instances();
  private final EmbeddedDatabase database =
      new EmbeddedDatabaseBuilder()
          .setType(EmbeddedDatabaseType.H2)
          .generateUniqueName(true)
          .build();
  private final JdbcTemplate jdbc = new JdbcTemplate(database);
  private final ApplicationContext application = startInstance();
  private final Accounts accounts = application.getBean(Accounts.class);
  private final Accounts otherInstance = startInstance().getBean(Accounts.class);

  /** Its manager is not a bean, so only the synchronization can veto a commit. */
  private final TransactionTemplate template =
      new TransactionTemplate(new JdbcTransactionManager(database));

  static class Accounts {
    @Locked(keys = "#p0")
    void lock(List<String> keys, Runnable work) {
      work.run();
    }

    @Locked(key = "a")
    @Transactional
    void pay(Runnable work) {
      work.run();
    }

    @Locked(key = "a")
    @Transactional(propagation = Propagation.REQUIRES_NEW)
    void paySeparately(Runnable work) {
      work.run();
    }

    @Locked(key = "a", holdUntilCommit = false)
    @Transactional
    void payAndRelease(Runnable work) {
      work.run();
    }

    @Locked(key = "a", holdUntilCommit = false)
    void lockAndRelease(Runnable work) {
      work.run();
    }

    @Locked(key = "a", locker = "reentrant")
    void reenter(Runnable work) {
      work.run();
    }

    @Locked(key = "a", ttl = "1s", autoRefresh = false, holdUntilCommit = true)
    void withoutRefresh(Runnable work) {
      work.run();
    }

    @Locked(key = "a", shared = true)
    void read(Runnable work) {
      work.run();
    }

    @Locked(key = "a", shared = true, holdUntilCommit = false)
    void readAndRelease() {}

    @Locked(key = "a", permits = 2)
    void limited(Runnable work) {
      work.run();
    }

    @Locked(keys = "#p0", fenced = true)
    long fencingToken(List<String> keys) {
      return BlockingLock.current().orElseThrow().fencingToken().orElseThrow();
    }

    @Locked(key = "a", onBusy = OnBusy.SKIP)
    void skipIfBusy(Runnable work) {
      work.run();
    }

    @Locked(key = "a", onBusy = OnBusy.SKIP, holdAtLeast = "1h")
    void hourly(Runnable work) {
      work.run();
    }

    @Locked(key = "a", holdAtLeast = "1h")
    void hourlyOrFail() {}

    @Transactional
    void inTransaction(Runnable work) {
      work.run();
    }

    @Transactional(propagation = Propagation.REQUIRES_NEW)
    void inNewTransaction(Runnable work) {
      work.run();
    }
  }

  @EnableTransactionManagement
  static class Application {
    @Bean(defaultCandidate = false)
    ReactiveLocker reentrant(ReactiveLocker monolockLocker) {
      return ReentrantLocker.wrap(monolockLocker);
    }
  }

  private ApplicationContext startInstance(String... properties) {
    return instances.start(
        context -> {
          context.registerBean(
              JdbcTransactionManager.class, () -> new JdbcTransactionManager(database));
          context.register(Application.class, Accounts.class);
        },
        properties);
  }

  @BeforeEach
  void reset() {
    jdbc.execute("DROP TABLE IF EXISTS account; CREATE TABLE account AS SELECT 0 balance");
    instances.redis.command("FLUSHALL");
  }

  @AfterEach
  void assertNoLocksOrResourcesRemain() {
    assertThat(TransactionSynchronizationManager.getResourceMap()).isEmpty();
    await().until(() -> application.getBean(ReactiveLocker.class).activity().isEmpty());
  }

  @AfterAll
  void stop() {
    instances.close();
    database.shutdown();
  }

  private void inTransaction(Runnable work) {
    template.executeWithoutResult(status -> work.run());
  }

  private int balance() {
    return jdbc.queryForObject("SELECT balance FROM account", Integer.class);
  }

  private void deposit() {
    jdbc.update("UPDATE account SET balance = ?", balance() + 1);
  }

  /** The extension finds the key missing, as the next refresh would. */
  private void loseLock(Lock lock) {
    instances.redis.command("DEL", "a");
    lock.extend(Duration.ofMinutes(1)).onErrorComplete().toFuture().join();
  }

  private void depositAndLoseLock() {
    deposit();
    loseLock(BlockingLock.current().orElseThrow().reactive());
  }

  private static void register(TransactionSynchronization callback) {
    TransactionSynchronizationManager.registerSynchronization(callback);
  }

  @Test
  void instancesLoseNoUpdatesWhenCallersCommit() {
    Flux.just(accounts, otherInstance)
        .repeat(29)
        .flatMap(
            each ->
                Mono.fromRunnable(() -> each.inTransaction(() -> each.pay(this::deposit)))
                    .subscribeOn(Schedulers.boundedElastic()),
            6)
        .blockLast();

    assertThat(balance()).isEqualTo(60);
  }

  @Test
  void keysStayLockedUntilCommitOrRollback() {
    for (boolean commits : List.of(true, false)) {
      template.executeWithoutResult(
          status -> {
            accounts.lock(List.of("a", "b"), () -> {});
            accounts.lock(List.of("b", "c"), () -> {});
            assertThat(List.of("a", "b", "c")).allMatch(instances::isLocked);
            if (!commits) {
              status.setRollbackOnly();
            }
          });

      await().until(() -> instances.redis.commandAsLong("EXISTS", "a", "b", "c") == 0);
    }
  }

  @Test
  void failedCallKeepsLockUntilTransactionEnds() {
    inTransaction(
        () -> {
          Runnable fails = () -> Integer.parseInt("x");
          assertThatThrownBy(() -> accounts.lock(List.of("a"), fails))
              .isInstanceOf(NumberFormatException.class);
          assertThat(instances.isLocked("a")).isTrue();
        });
  }

  @Test
  void laterAndNestedCallsReuseLock() {
    inTransaction(
        () -> {
          accounts.pay(this::deposit);
          accounts.pay(() -> accounts.pay(this::deposit));
          accounts.read(this::deposit);
          accounts.reenter(this::deposit);
          accounts.skipIfBusy(this::deposit);
          accounts.payAndRelease(this::deposit);
          assertThat(instances.isLocked("a")).isTrue();
        });

    assertThat(balance()).isEqualTo(6);
  }

  @Test
  void skipAppliesToBusyKeyNestedCallAndMinimumHold() {
    inTransaction(
        () -> {
          accounts.skipIfBusy(() -> accounts.skipIfBusy(this::deposit));
          assertThat(balance()).isZero();
          accounts.hourly(this::deposit);
          accounts.hourly(this::deposit);
          assertThatThrownBy(accounts::hourlyOrFail).isInstanceOf(LockNotAcquiredException.class);
        });
    inTransaction(() -> otherInstance.skipIfBusy(this::deposit));

    assertThat(balance()).isOne();
    assertThat(instances.redis.commandAsLong("TTL", "a")).isGreaterThan(3_000);
  }

  @Test
  void lossAfterCallVetoesCommit() {
    ReactiveLocker locker = application.getBean(ReactiveLocker.class);

    assertThatThrownBy(
            () ->
                inTransaction(
                    () -> {
                      accounts.withoutRefresh(this::deposit);
                      await().until(() -> locker.activity().isEmpty());
                    }))
        .isInstanceOf(LockLostException.class);
    assertThat(balance()).isZero();
  }

  @Test
  void lossCaughtByCallerVetoesCommit() {
    for (Runnable call :
        List.<Runnable>of(
            () -> accounts.lock(List.of("a"), this::depositAndLoseLock),
            () -> accounts.payAndRelease(this::depositAndLoseLock))) {
      assertThatThrownBy(
              () ->
                  inTransaction(
                      () -> assertThatThrownBy(call::run).isInstanceOf(LockLostException.class)))
          .isInstanceOf(LockLostException.class);
      assertThat(balance()).isZero();
    }
  }

  @Test
  void lossInBeforeCommitCallbackVetoesCommit() {
    Runnable losesItsLock = () -> accounts.lock(List.of("a"), this::depositAndLoseLock);
    TransactionSynchronization callback =
        new TransactionSynchronization() {
          @Override
          public void beforeCommit(boolean readOnly) {
            assertThatThrownBy(losesItsLock::run).isInstanceOf(LockLostException.class);
          }
        };

    assertThatThrownBy(() -> accounts.inTransaction(() -> register(callback)))
        .isInstanceOf(LockLostException.class);
    assertThat(balance()).isZero();
  }

  @Test
  void lossInOptedOutNonTransactionalMethodDoesNotVetoCommit() {
    inTransaction(
        () ->
            assertThatThrownBy(() -> accounts.lockAndRelease(this::depositAndLoseLock))
                .isInstanceOf(LockLostException.class));

    assertThat(balance()).isOne();
  }

  @Test
  void optOutsPermitsAndSeparateTransactionsReleaseAtMethodEnd() {
    Accounts optedOut = startInstance("monolock.hold-until-commit=false").getBean(Accounts.class);

    inTransaction(
        () -> {
          for (Runnable call :
              List.<Runnable>of(
                  () -> accounts.payAndRelease(() -> {}),
                  () -> optedOut.pay(() -> {}),
                  () -> accounts.limited(() -> {}),
                  () -> accounts.paySeparately(() -> {}),
                  () -> accounts.inNewTransaction(() -> accounts.pay(() -> {})))) {
            call.run();
            await().pollInSameThread().until(() -> !instances.isLocked("a"));
          }
        });
  }

  @Test
  void newTransactionFailsFastOnKeyOfSuspendedTransaction() {
    inTransaction(
        () -> {
          accounts.pay(() -> {});

          for (Runnable call :
              List.<Runnable>of(
                  () -> accounts.paySeparately(() -> {}),
                  () -> accounts.inNewTransaction(() -> accounts.pay(() -> {})))) {
            assertThatThrownBy(call::run)
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContainingAll("suspended transaction", "[a]", "holdUntilCommit");
          }
          accounts.pay(this::deposit);
        });

    assertThat(balance()).isOne();
  }

  @Test
  void afterCommitCallbacksCanLockSameKey() {
    inTransaction(
        () -> {
          register(
              new TransactionSynchronization() {
                @Override
                public void afterCommit() {
                  accounts.paySeparately(CallerTransactionTest.this::deposit);
                }

                @Override
                public void afterCompletion(int status) {
                  accounts.paySeparately(CallerTransactionTest.this::deposit);
                }
              });
          accounts.pay(this::deposit);
        });

    assertThat(balance()).isEqualTo(3);
  }

  @Test
  void writeAfterReadIsRefused() {
    assertThatThrownBy(
            () ->
                inTransaction(
                    () -> {
                      accounts.read(() -> {});
                      accounts.pay(this::deposit);
                    }))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContainingAll("pay(", "[a]", "write lock first", "holdUntilCommit = false");

    assertThat(balance()).isZero();
  }

  @Test
  void writeBeforeReadOrWithOptOutRuns() {
    inTransaction(
        () -> {
          accounts.pay(() -> {});
          accounts.read(() -> {});
          accounts.pay(this::deposit);
        });
    inTransaction(
        () -> {
          accounts.readAndRelease();
          accounts.pay(this::deposit);
        });
    inTransaction(
        () -> {
          accounts.read(() -> {});
          assertThat(instances.isLocked("a")).isTrue();
          accounts.payAndRelease(this::deposit);
          assertThat(instances.isLocked("a:shared")).isFalse();
        });

    assertThat(balance()).isEqualTo(3);
  }

  @Test
  void fencedCallGetsFencingTokenRegardlessOfEarlierLocks() {
    List<Long> tokens = new ArrayList<>();
    tokens.add(otherInstance.fencingToken(List.of("a", "b")));

    inTransaction(
        () -> {
          accounts.pay(this::deposit);
          tokens.add(accounts.fencingToken(List.of("a")));
          tokens.add(accounts.fencingToken(List.of("a", "b")));
          assertThat(accounts.fencingToken(List.of("b"))).isEqualTo(tokens.get(2));
        });
    tokens.add(otherInstance.fencingToken(List.of("a", "b")));

    assertThat(tokens).isSorted();
    assertThat(tokens.get(1)).isGreaterThan(tokens.get(0)).isLessThan(tokens.get(3));
    assertThat(balance()).isOne();
  }

  @Test
  void reentrantLockerNestsInsideAndAroundTransaction() {
    BlockingLocker blocking =
        BlockingLocker.of(application.getBean("reentrant", ReactiveLocker.class));
    Runnable programmatic = () -> assertThat(blocking.tryWithLock("a", lock -> 1)).contains(1);

    accounts.reenter(() -> inTransaction(() -> accounts.reenter(this::deposit)));
    inTransaction(() -> accounts.reenter(programmatic));
    inTransaction(
        () ->
            blocking.withLock(
                "a",
                blocking.reactive().defaults().holdUntilCommit(false),
                lock -> {
                  accounts.reenter(this::deposit);
                  return null;
                }));

    assertThat(balance()).isEqualTo(2);
  }
}
