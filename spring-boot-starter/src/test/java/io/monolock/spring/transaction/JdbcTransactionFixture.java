// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static org.awaitility.Awaitility.await;

import io.monolock.LockActivity;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLocker;
import io.monolock.spring.Instances;
import io.monolock.spring.Locked;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import reactor.core.publisher.Mono;

/** An application with JDBC transactions, and locked methods for each way of joining them. */
abstract class JdbcTransactionFixture {

  static final Runnable NO_OP = () -> {};

  @EnableTransactionManagement
  static class Methods {
    @Locked(keys = "#p0")
    void lock(Object keys, Runnable work) {
      work.run();
    }

    @Locked(keys = "#p0", waitAtMost = "0s")
    void lockWithoutWaiting(String key) {}

    @Locked(key = "a")
    @Transactional
    void transactional(Runnable work) {
      work.run();
    }

    @Locked(key = "a")
    @Transactional(propagation = Propagation.REQUIRES_NEW)
    void separate() {}

    @Locked(key = "a")
    @Transactional(propagation = Propagation.REQUIRES_NEW, readOnly = true)
    void readSeparately() {}

    @Locked(key = "a")
    @Transactional(propagation = Propagation.NOT_SUPPORTED)
    void withoutTransaction() {}

    @Locked(key = "a", holdUntilCommit = true)
    void explicit() {}

    @Locked(key = "a", holdUntilCommit = false)
    void optedOut() {}

    @Locked(key = "a", shared = true)
    void read() {}

    @Locked(key = "a", fenced = true)
    void fenced() {}

    @Locked(key = "a", ttl = "1m", maxHold = "1m")
    void capped(Runnable work) {
      work.run();
    }

    @Locked(key = "a", ttl = "1m", autoRefresh = false)
    void fixedLease(Runnable work) {
      work.run();
    }

    @Locked(key = "a", waitAtMost = "0s")
    CompletableFuture<String> future() {
      return CompletableFuture.completedFuture("done");
    }

    @Locked(key = "a", waitAtMost = "0s")
    Mono<String> mono() {
      return Mono.just("done");
    }

    @Transactional
    void inTransaction(Runnable work) {
      work.run();
    }

    @Transactional(readOnly = true)
    void inReadOnlyTransaction(Runnable work) {
      work.run();
    }

    @Transactional(propagation = Propagation.REQUIRES_NEW)
    void inNewTransaction(Runnable work) {
      work.run();
    }

    @Transactional(propagation = Propagation.NOT_SUPPORTED)
    void outsideTransaction(Runnable work) {
      work.run();
    }
  }

  final Instances instances = new Instances();
  Methods service;
  BlockingLocker blocking;
  ReactiveLocker locker;

  void start(Consumer<AnnotationConfigApplicationContext> beans, String... properties) {
    var application =
        instances.start(
            beans.andThen(
                context -> {
                  context.registerBean(
                      JdbcTransactionManager.class,
                      () ->
                          new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:")));
                  context.register(Methods.class);
                }),
            properties);
    service = application.getBean(Methods.class);
    blocking = application.getBean(BlockingLocker.class);
    locker = blocking.reactive();
  }

  @BeforeEach
  void start() {
    start(context -> {});
  }

  @AfterEach
  void assertNoLocksRemain() {
    try (instances) {
      await().pollDelay(Duration.ZERO).until(() -> locker.activity().isEmpty());
    }
  }

  boolean isHeld(String key) {
    return locker.activity().stream()
        .anyMatch(each -> each.state() == LockActivity.State.HELD && each.keys().contains(key));
  }

  static List<String> warnings(CapturedOutput output) {
    return output
        .getAll()
        .lines()
        .filter(line -> line.contains("WARN") && line.contains("transaction"))
        .toList();
  }
}
