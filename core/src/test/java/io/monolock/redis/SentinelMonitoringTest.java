// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.event.command.CommandListener;
import io.lettuce.core.event.command.CommandStartedEvent;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreEvent.PrimaryChanged;
import io.monolock.test.RedisSentinels;
import io.monolock.test.RedisServer;
import java.net.URL;
import java.net.URLClassLoader;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Mono;

/** How Sentinel replies affect a store, and how querying the Sentinels affects the application. */
class SentinelMonitoringTest {
  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisSentinels group = lockers.closing(RedisSentinels.start());
  private final RedisURI uri = RedisURI.create(group.uri());

  private static Mono<Grant> acquire(RedisLockStore store, String key) {
    return store.acquire(
        new AcquireRequest(
            LockKeys.of(key), RedisStoreTestBase.ALICE, "", Duration.ofHours(1), false));
  }

  @Test
  @Tag("thorough")
  void oneMisconfiguredSentinelDoesNotOutvoteTwo() {
    RedisServer stray = lockers.closing(RedisServer.start());
    RedisLockStore store = lockers.store(RedisLockStore.create(lockers.client(), uri));
    get(acquire(store, "first"));
    RedisServer third = group.sentinels().get(2).server();
    CompletableFuture<String> change =
        store.events().ofType(PrimaryChanged.class).map(PrimaryChanged::primary).next().toFuture();
    // Long enough for two polls, so the store has processed the reply to the first.
    await().during(Duration.ofSeconds(2)).atMost(LIMIT).until(() -> !change.isDone());

    third.command("SENTINEL", "REMOVE", group.masterName());
    third.command("SENTINEL", "MONITOR", group.masterName(), stray.host(), "" + stray.port(), "2");

    await()
        .during(Duration.ofSeconds(3))
        .atMost(Duration.ofSeconds(10))
        .until(() -> !change.isDone());
    get(acquire(store, "next"));
    assertThat(group.master().server().commandAsLong("EXISTS", "next")).isOne();
  }

  @Test
  void monitorsBypassTheApplicationsListenersAndKeepItsClassLoader() throws Exception {
    FailureDetection.SLOW.applyTo(group);
    RedisClient client = lockers.client();
    List<String> commands = new CopyOnWriteArrayList<>();
    client.addListener(
        new CommandListener() {
          @Override
          public void commandStarted(CommandStartedEvent event) {
            commands.add(event.getCommand().getType().toString());
          }
        });
    Thread thread = Thread.currentThread();
    ClassLoader original = thread.getContextClassLoader();
    URLClassLoader application = lockers.closing(new URLClassLoader(new URL[0], original));
    thread.setContextClassLoader(application);
    RedisLockStore store;
    try {
      store = lockers.store(RedisLockStore.create(client, uri));
    } finally {
      thread.setContextClassLoader(original);
    }

    ClassLoader eventLoopClassLoader =
        get(
            acquire(store, "first")
                .mapNotNull(any -> Thread.currentThread().getContextClassLoader()));

    assertThat(eventLoopClassLoader).isSameAs(application);
    assertThat(commands).contains("EVALSHA").doesNotContain("SENTINEL", "SUBSCRIBE");
  }
}
