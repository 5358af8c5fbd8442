// SPDX-License-Identifier: Apache-2.0
package io.monolock.docs;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Runs the examples of the README and the manual; {@link SnippetsTest} compares the texts. */
@ExtendWith(RedisExtension.class)
class Snippets {

  private static final Duration LIMIT = Duration.ofSeconds(60);

  private final RedisServer server;
  private RedisClient client;
  private ReactiveLocker locker;

  Snippets(RedisServer server) {
    this.server = server;
  }

  private record Invoice(String order) {}

  private record Report(String text) {}

  @BeforeEach
  void open() {
    client = RedisClient.create(server.uri());
    locker = ReactiveLocker.builder(RedisLockStore.create(client)).commandTimeout(LIMIT).build();
    locker.inspect("opens the connection").block(LIMIT);
  }

  @AfterEach
  void close() {
    locker.close().block(LIMIT);
    client.shutdown(0, 0, TimeUnit.SECONDS);
  }

  @Test
  void clusterLockerCanBeCreated() {
    List<RedisURI> seeds = List.of(RedisURI.create("redis://one"), RedisURI.create("redis://two"));

    RedisClusterClient cluster = RedisClusterClient.create(seeds);
    RedisLockStore store = RedisLockStore.builder(cluster).keyPrefix("lock:").build();

    ReactiveLocker.create(store).close().block(LIMIT);
    cluster.shutdown(0, 0, TimeUnit.SECONDS);
  }

  @Test
  void primaryReplicaLockerCanBeCreated() {
    List<RedisURI> uris = List.of(RedisURI.create("redis://one"), RedisURI.create("redis://two"));
    RedisLockStore store = RedisLockStore.builder(client, uris).keyPrefix("lock:").build();

    ReactiveLocker.create(store).close().block(LIMIT);
  }

  @Test
  void acquisitionFailsWithoutReplicaAcknowledgement() {
    String url = server.uri();
    RedisLockStore store =
        RedisLockStore.builder(url).keyPrefix("lock:").replicas(1, Duration.ofMillis(500)).build();

    ReactiveLocker locker = ReactiveLocker.builder(store).commandTimeout(LIMIT).build();
    assertThatThrownBy(() -> locker.tryAcquire("order:42", Duration.ofSeconds(30)).block(LIMIT))
        .isInstanceOf(LockStoreException.class)
        .hasMessageContaining("0 of 1 replicas");
    locker.close().block(LIMIT);
  }

  @Test
  void gettingStartedProgramRunsTasksSequentially() {
    PrintStream original = System.out;
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    System.setOut(new PrintStream(output, true, UTF_8));
    try {
      TakeTurns.main(new String[] {server.uri()});
    } finally {
      System.setOut(original);
    }

    assertThat(output.toString(UTF_8).lines())
        .containsSubsequence("A starts", "A ends", "B starts", "B ends");
  }

  @Test
  void withLockEmitsBodyResult() {
    Mono<Invoice> render = Mono.just(new Invoice("order:42"));
    String redisUrl = server.uri();

    RedisLockStore store = RedisLockStore.builder(redisUrl).keyPrefix("lock:").build();
    ReactiveLocker locker = ReactiveLocker.create(store);

    Mono<Invoice> invoice = locker.withLock("order:42", Duration.ofSeconds(30), render);

    assertThat(store.warmUp().then(invoice).block(LIMIT)).isEqualTo(new Invoice("order:42"));
    locker.close().block(LIMIT);
  }

  @Test
  void withLockAcceptsOptions() {
    LockOptions options = locker.defaults().waitAtMost(Duration.ofSeconds(5));

    Mono<Invoice> invoice = locker.withLock("order:42", options, lock -> render("order:42"));

    assertThat(invoice.block(LIMIT)).isEqualTo(new Invoice("order:42"));
  }

  private static Mono<Invoice> render(String order) {
    return Mono.just(new Invoice(order));
  }

  @Test
  void tryWithLockSkipsBodyIfKeyIsHeld() {
    Mono<Void> rebuild = Mono.empty();

    Mono<Boolean> ran = locker.tryWithLock("index", rebuild.thenReturn(true)).defaultIfEmpty(false);

    assertThat(ran.block(LIMIT)).isTrue();
    assertThat(locker.withLock("index", ran).block(LIMIT)).isFalse();
  }

  @Test
  void multiKeyLockHoldsAllKeys() {
    Mono<Long> transfer = locker.list("account:").count();

    Mono<Long> result = locker.withLock(List.of("account:1", "account:2"), transfer);

    assertThat(result.block(LIMIT)).isEqualTo(2);
  }

  @Test
  void readersShareLockAndWriterAcquiresIt() {
    Mono<Report> read = Mono.just(new Report("read"));
    Mono<Report> rebuild = Mono.just(new Report("rebuilt"));

    LockOptions shared = locker.defaults().shared(true);

    Mono<Report> reader = locker.withLock("catalog", shared, read);
    Mono<Report> writer = locker.withLock("catalog", rebuild);

    assertThat(locker.withLock("catalog", shared, reader).block(LIMIT).text()).isEqualTo("read");
    assertThat(writer.block(LIMIT).text()).isEqualTo("rebuilt");
  }

  @Test
  void semaphoreLimitsHolders() {
    Mono<Report> render = Mono.just(new Report("rendered"));

    LockOptions fiveAtATime = locker.defaults().permits(5);

    Mono<Report> report = locker.withLock("pdf-render", fiveAtATime, render);

    assertThat(report.block(LIMIT).text()).isEqualTo("rendered");
    locker.acquire("pdf-render", fiveAtATime).repeat(4).blockLast(LIMIT);
    assertThat(locker.tryAcquire("pdf-render", fiveAtATime).blockOptional(LIMIT)).isEmpty();
  }

  @Test
  void weightedPermitsLimitTotalWeight() {
    Mono<Report> render = Mono.just(new Report("rendered"));

    LockOptions threeHundredMb = locker.defaults().permits(1_000).weight(300);

    Mono<Report> report = locker.withLock("render-memory", threeHundredMb, render);

    assertThat(report.block(LIMIT).text()).isEqualTo("rendered");
    locker.acquire("render-memory", threeHundredMb).repeat(2).blockLast(LIMIT);
    assertThat(locker.tryAcquire("render-memory", threeHundredMb).blockOptional(LIMIT)).isEmpty();
  }

  @Test
  void fairLockRunsBody() {
    Mono<Invoice> render = render("order:42");

    Mono<Invoice> invoice = locker.withLock("order:42", locker.defaults().fair(true), render);

    assertThat(invoice.block(LIMIT)).isEqualTo(new Invoice("order:42"));
  }

  @Test
  void withLockManyEmitsAllElements() {
    Flux<String> rows = Flux.just("1", "2");

    Flux<String> exported = locker.withLockMany("export", rows.concatMap(row -> write(row)));

    assertThat(exported.collectList().block(LIMIT)).containsExactly("1", "2");
  }

  private Mono<String> write(String row) {
    return locker.inspect("export").map(holder -> row);
  }

  @Test
  void usingWhenReleasesManualLock() {
    Mono<Report> work = Mono.just(new Report("done"));

    Mono<Report> report =
        Mono.usingWhen(locker.acquire("report"), lock -> lock.whileHeld(work), Lock::release);

    assertThat(report.block(LIMIT)).isEqualTo(new Report("done"));
    assertThat(server.commandAsLong("EXISTS", "report")).isZero();
  }

  @Test
  void configuredPrefixAndMetadataAreStored() {
    String url = server.uri();
    String hostName = "host-7";

    RedisLockStore store = RedisLockStore.builder(url).keyPrefix("lock:").build();
    ReactiveLocker locker =
        ReactiveLocker.builder(store)
            .defaults(LockOptions.of(Duration.ofMinutes(1)).metadata("orders@" + hostName))
            .closeTimeout(Duration.ofSeconds(20))
            .build();

    locker.acquire("order:42").block(LIMIT);
    assertThat(server.commandAsString("GET", "lock:order:42")).endsWith("orders@host-7");
    locker.close().block(LIMIT);
  }

  @Test
  void whileHeldRunsBodyAndKeepsLock() {
    Mono<Report> work = Mono.just(new Report("done"));
    Lock lock = locker.acquire("report", Duration.ofSeconds(30)).block(LIMIT);
    Mono<Report> report = lock.whileHeld(work);
    assertThat(report.block(LIMIT)).isEqualTo(new Report("done"));
    assertThat(lock.release().block(LIMIT)).isTrue();
  }

  @Test
  void keepAliveRacesWithWorkAndKeepsLock() {
    Mono<Report> work = Mono.just(new Report("done"));
    Lock lock = locker.acquire("report", Duration.ofSeconds(30)).block(LIMIT);

    Mono<Report> report = work.or(lock.keepAlive());

    assertThat(report.block(LIMIT)).isEqualTo(new Report("done"));
    assertThat(lock.release().block(LIMIT)).isTrue();
  }
}
