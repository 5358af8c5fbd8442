// SPDX-License-Identifier: Apache-2.0
package io.monolock.docs.detach;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.redis.Lockers;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.CapturedLog;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Mono;

/** Runs the examples of locks that outlive their call, across an orderly shutdown. */
class Snippets {

  private static final LockOptions ONE_HOUR = LockOptions.of(Duration.ofHours(1));

  private record Ticket(String seat) {}

  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisServer server = lockers.closing(RedisServer.start());
  private final FaultProxy proxy = lockers.closing(FaultProxy.before(server));
  private final Instance old = new Instance(proxy.uri());
  private final Instance next = new Instance(server.uri());
  private final Set<String> sold = ConcurrentHashMap.newKeySet();
  private volatile Mono<?> payment = Mono.empty();

  private final class Instance {
    final ReactiveLocker locker;

    Instance(String url) {
      locker = lockers.over(RedisLockStore.create(url), LIMIT);
    }

    Mono<String> detach(Lock lock) {
      String token = lock.token();
      return lock.releaseAndKeepFor(Duration.ofMinutes(10)).mapNotNull(kept -> kept ? token : null);
    }

    Mono<String> hold(String seat) {
      return locker.tryWithLock("seat:" + seat, lock -> failIfSold(seat).then(detach(lock)));
    }

    Mono<Ticket> buy(String seat, String token) {
      if (token == null) {
        return Mono.empty();
      }
      LockOptions once = locker.defaults().waitAtMost(Duration.ZERO);
      Mono<Ticket> sale =
          locker
              .attach(List.of("seat:" + seat), token, once)
              .flatMap(lock -> lock.releaseAfter(sellIfUnsold(seat)));
      return locker.withLock("sale:" + seat, once, sale);
    }

    private Mono<Void> failIfSold(String seat) {
      return sold.contains(seat) ? Mono.error(new IllegalStateException("sold")) : Mono.empty();
    }

    private Mono<Ticket> sellIfUnsold(String seat) {
      return Mono.just(seat).filter(sold::add).delayUntil(any -> payment).map(Ticket::new);
    }
  }

  private long secondsLeft(String key) {
    return server.commandAsLong("TTL", key);
  }

  private void assertReceiverKeepsItsLease(String token) {
    Lock continued = get(next.locker.attach(List.of("job"), token, ONE_HOUR));

    get(old.locker.close());

    assertThat(secondsLeft("job")).isGreaterThan(3_000);
    assertThat(get(continued.release())).isTrue();
  }

  @Test
  void receiverKeepsItsLeaseWhenTheSenderShutsDown() {
    assertReceiverKeepsItsLease(get(old.locker.withLock("job", old::detach)));
  }

  @Test
  void tokenIsPassedOnOnlyAfterTheRepeatedRelease() {
    get(old.hold("loads the scripts"));
    Lock lock = get(old.locker.acquire("job", ONE_HOUR));
    proxy.dropReplies(true);
    CompletableFuture<String> token = old.detach(lock).toFuture();
    await().until(() -> secondsLeft("job") <= 600);
    server.command("EXPIRE", "job", "3600"); // As if a receiver had attached too early.
    assertThat(token).isNotDone();

    proxy.cut();
    proxy.dropReplies(false);

    assertThat(token).succeedsWithin(LIMIT);
    assertThat(secondsLeft("job")).isBetween(1L, 600L);
    assertReceiverKeepsItsLease(token.join());
  }

  @Test
  void tokenIsNotPassedOnWhileTheReleaseRepeatsInTheBackground() {
    ReactiveLocker sender = lockers.over(RedisLockStore.create(proxy.uri()), Duration.ofSeconds(1));
    Lock lock = get(sender.acquire("job", ONE_HOUR.waitAtMost(LIMIT)));
    proxy.refuse();
    proxy.cut();

    assertThatThrownBy(() -> get(old.detach(lock))).isInstanceOf(LockStoreException.class);
    assertThat(secondsLeft("job")).isGreaterThan(3_000);

    proxy.accept();
    await().atMost(LIMIT).untilAsserted(() -> assertThat(secondsLeft("job")).isBetween(1L, 600L));
  }

  @Test
  void tokenOfLostLockIsNotPassedOn() {
    Lock lock = get(old.locker.acquire("job", ONE_HOUR));
    server.command("DEL", "job");

    assertThat(get(old.detach(lock))).isNull();
  }

  @Test
  void seatIsHeldAcrossDeploy() {
    CapturedLog log = lockers.closing(new CapturedLog());
    String token = get(old.hold("7"));
    assertThat(get(old.hold("7"))).isNull();
    get(old.locker.close());

    assertThat(secondsLeft("seat:7")).isBetween(300L, 600L);
    assertThat(get(next.hold("7"))).isNull();
    assertThat(get(next.buy("7", token))).isEqualTo(new Ticket("7"));
    await().until(() -> secondsLeft("seat:7") < 0);
    assertThatThrownBy(() -> get(next.hold("7"))).hasMessage("sold");
    assertThat(log.lines("WARN")).noneMatch(line -> line.contains("seat:7"));
  }

  @Test
  void expiredHoldBuysNothing() {
    String expired = get(old.hold("7"));
    server.command("EXPIRE", "seat:7", "0");
    String current = get(next.hold("7"));

    assertThat(get(old.buy("7", expired))).isNull();
    assertThat(get(next.buy("7", current))).isNotNull();
  }

  @Test
  void missingTokenBuysNothing() {
    get(old.hold("7"));

    assertThat(get(next.buy("7", null))).isNull();
    assertThat(sold).isEmpty();
  }

  @Test
  void doubleClickDoesNotEndTheRunningSale() {
    CompletableFuture<Void> paid = new CompletableFuture<>();
    payment = Mono.fromFuture(paid);
    String token = get(old.hold("7"));
    CompletableFuture<Ticket> first = old.buy("7", token).toFuture();
    await().until(() -> sold.contains("7"));

    assertThatThrownBy(() -> get(next.buy("7", token)))
        .isInstanceOf(LockNotAcquiredException.class);

    paid.complete(null);
    assertThat(first).succeedsWithin(LIMIT).isEqualTo(new Ticket("7"));
  }
}
