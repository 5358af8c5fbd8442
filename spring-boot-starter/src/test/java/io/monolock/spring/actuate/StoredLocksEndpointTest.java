// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.actuate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.spring.WebApp;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.http.HttpMethod;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;

/** Lists, shows and force-releases the locks of another instance over HTTP. */
@ParameterizedClass
@ValueSource(strings = {"reactive", "servlet"})
@ExtendWith(RedisExtension.class)
class StoredLocksEndpointTest {

  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofHours(1)).metadata("orders@node-7");

  @SpringBootConfiguration
  @EnableAutoConfiguration
  static class App {}

  private static WebApp app;
  private static RedisClient client;
  private static ReactiveLocker otherInstance;

  @Parameter String stack;

  @BeforeParameterizedClassInvocation
  static void start(String stack, RedisServer redis) {
    app =
        WebApp.start(
            App.class,
            redis,
            "spring.main.web-application-type=" + stack,
            "management.endpoints.web.exposure.include=locks,health",
            "management.endpoint.health.show-details=always",
            "monolock.endpoint.force-release-enabled=true");
    client = RedisClient.create(redis.uri());
    otherInstance =
        ReactiveLocker.builder(RedisLockStore.create(client))
            .commandTimeout(Duration.ofSeconds(20))
            .build();
  }

  @AfterParameterizedClassInvocation
  static void stop() {
    otherInstance.close().block();
    client.shutdown();
    app.close();
  }

  private static String call(HttpMethod method, int status, String path, Object... values) {
    return app.client()
        .method(method)
        .uri("/actuator/" + path, values)
        .exchange()
        .expectStatus()
        .isEqualTo(status)
        .expectBody(String.class)
        .returnResult()
        .getResponseBody();
  }

  private static String get(int status, String path, Object... values) {
    return call(HttpMethod.GET, status, path, values);
  }

  @Test
  void listingWithoutKeyPrefixShowsNoMetadataTokensOrAuxiliaryKeys() {
    Lock writer = otherInstance.acquire("order:1", OPTIONS.fenced(true)).block();
    Lock reader = otherInstance.acquire("order:2", OPTIONS.shared(true)).block();
    otherInstance.acquire("invoice:1", OPTIONS).block();

    assertThat(get(200, "locks?prefix=order:"))
        .containsSubsequence("order:1", "exclusive", "monolock.key-prefix", "order:2", "shared")
        .doesNotContain(
            "orders@node-7", writer.token(), reader.token(), "invoice", ":fence", ":about");
    assertThat(get(200, "locks?prefix=order:&limit=2")).contains("\"truncated\":false");
    assertThat(get(200, "locks?prefix=order:&limit=1"))
        .containsOnlyOnce("order:")
        .contains("\"truncated\":true");
    assertThat(get(200, "locks")).isEqualTo("{\"locks\":[]}");
  }

  @Test
  void singleKeyCanBeViewedAndForceReleased() {
    String key = "files/a b+c,d;*[1]";
    Lock lock = otherInstance.acquire(key, OPTIONS).block();
    otherInstance.acquire(key + "/child", OPTIONS).block();

    assertThat(get(200, "locks?key={key}", key))
        .contains(key, "exclusive")
        .doesNotContain("orders@node-7", "child", lock.token());
    assertThat(call(HttpMethod.DELETE, 200, "locks?key={key}", key)).contains("\"released\":true");
    assertThat(call(HttpMethod.DELETE, 200, "locks?key={key}", key)).contains("\"released\":false");
    assertThat(get(404, "locks?key={key}", key)).contains("not locked", "key prefix");
  }

  @Test
  void queueLengthIsExplained() {
    otherInstance.acquire("busy", OPTIONS).block();
    assertThat(get(200, "locks?key=busy")).doesNotContain("not callers");
    LockOptions fair = OPTIONS.fair(true).waitAtMost(Duration.ofMinutes(1));
    Disposable waiters =
        Flux.range(0, 5).flatMap(i -> otherInstance.acquire("busy", fair)).subscribe();
    try {
      await().until(() -> get(200, "locks?key=busy").contains("\"queued\":1"));

      assertThat(get(200, "locks?key=busy")).contains("not callers");
      assertThat(get(200, "locks?prefix=busy")).containsOnlyOnce("not callers");
    } finally {
      waiters.dispose();
    }
  }

  @Test
  void applicationDataIsNotShown(RedisServer redis) {
    redis.command("SET", "session", "{user: alice, role: admin, card: secret}", "EX", "3600");
    redis.command("SET", "setting", "secret");
    redis.command(
        "SET", "secure-login", "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.secret", "EX", "3600");

    assertThat(get(200, "locks?key=session")).doesNotContain("secret");
    assertThat(get(200, "locks?key=secure-login")).doesNotContain("secret");
    assertThat(get(200, "locks?prefix=se")).doesNotContain("secret");
    assertThat(call(HttpMethod.DELETE, 409, "locks?key=setting")).doesNotContain("secret");
    assertThat(redis.commandAsString("GET", "setting")).isEqualTo("secret");
  }

  @ParameterizedTest
  @CsvSource({
    "prefix=, prefix",
    "key=, key",
    "prefix=a&limit=0, was 0",
    "prefix=a&limit=1001, was 1001",
    "prefix=a&key=a, not both",
    "key=a&locker=other, monolockLocker"
  })
  void invalidQueryIsRejectedWithExplanation(String query, String explanation) {
    assertThat(get(400, "locks?" + query)).contains(explanation);
  }

  @Test
  void healthWarnsAboutEvictionPolicy(RedisServer redis) {
    redis.configure("maxmemory", "1gb");
    redis.configure("maxmemory-policy", "allkeys-lru");

    // The health check omits the warning if Redis takes more than a second to report its policy.
    await()
        .untilAsserted(
            () ->
                assertThat(get(200, "health/monolock")).contains("UP", "warnings", "allkeys-lru"));
  }

  @ParameterizedTest
  @CsvSource({
    "SET blocked secret, false, foreign, application data",
    "RPUSH blocked secret, false, foreign, application data",
    "RPUSH blocked secret, true, foreign, application data",
    "HSET blocked secret secret, false, foreign, application data",
    "HSET blocked secret secret, true, unknown, another client's lock",
    "SET blocked eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJsecret.secret, true, exclusive, application data",
    "SET blocked secret, true, unknown, another client's lock",
    "SET blocked secretsecretsecretsecretsecret, false, exclusive, has no TTL"
  })
  void nonLockDataIsExplainedWithoutItsValue(
      String command, boolean expires, String mode, String explanation, RedisServer redis) {
    redis.command("DEL", "blocked");
    redis.command(command.split(" "));
    if (expires) {
      redis.command("EXPIRE", "blocked", "3600");
    }

    assertThat(get(200, "locks?key=blocked"))
        .contains("\"mode\":\"" + mode + "\"", explanation)
        .doesNotContain("secret");
  }

  @Test
  void queryForOneKeyNeedsNoScan(RedisServer redis) {
    otherInstance.acquire("unlisted", OPTIONS).block();
    redis.command("ACL", "SETUSER", "default", "-scan");
    try {
      assertThat(get(200, "locks?key=unlisted")).contains("\"mode\":\"exclusive\"", "\"queued\":0");
    } finally {
      redis.command("ACL", "SETUSER", "default", "+scan");
    }
  }
}
