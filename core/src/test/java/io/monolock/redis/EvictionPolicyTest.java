// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisURI;
import io.monolock.store.AcquireRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.RedisServer;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

class EvictionPolicyTest extends RedisStoreTestBase {

  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisServer server = RedisServer.start();
  private final RedisLockStore store = storeOn(server);

  @BeforeEach
  void connect() {
    result(store.warmUp());
  }

  @AfterEach
  void closeServer() {
    server.close();
  }

  private List<String> warnings() {
    return result(answerOf(store));
  }

  /** A busy machine may exceed the fixed time limits. */
  private static Mono<List<String>> answerOf(RedisLockStore store) {
    return store
        .warnings()
        .collectList()
        .retryWhen(
            Retry.indefinitely()
                .filter(error -> ((StoreFailure) error).reason() == Reason.TIMEOUT));
  }

  @ParameterizedTest
  @ValueSource(strings = {"allkeys-lru", "volatile-ttl"})
  void evictingPolicyIsReportedUntilItIsCorrected(String policy) {
    server.configure("maxmemory-policy", policy);
    await()
        .untilAsserted(
            () -> assertThat(warnings()).singleElement().asString().contains(policy, "noeviction"));

    server.configure("maxmemory-policy", "noeviction");
    assertThat(warnings()).isEmpty();
  }

  @Test
  void hiddenPolicyIsNeitherAWarningNorAnError() {
    server.configure("maxmemory-policy", "allkeys-lru");
    server.command("ACL", "SETUSER", "default", "-info");

    assertThat(warnings()).isEmpty();
  }

  @Test
  void outOfMemoryErrorDoesNotRecommendEviction() {
    server.configure("maxmemory", "1");

    assertThat(failure(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false))))
        .hasMessageContaining("raise maxmemory")
        .hasMessageNotContaining("evict");
  }

  @Test
  void serverThatIsDownIsAnError() {
    server.kill();

    assertThat(failure(store.warnings().collectList()).isTransient()).isTrue();
  }

  @Test
  void silentServerIsAnError() {
    server.pause();

    assertThat(failure(store.warnings().collectList()).reason()).isEqualTo(Reason.TIMEOUT);
  }

  @Test
  void rejectedLoginIsAnError() {
    server.configure("requirepass", "secret");
    RedisLockStore refused = lockers.storeWithoutHandshakeRace(RedisURI.create(server.uri()));

    assertThat(failure(answerOf(refused)).reason()).isEqualTo(Reason.PERMISSION);
  }
}
