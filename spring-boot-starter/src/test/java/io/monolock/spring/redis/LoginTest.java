// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static org.assertj.core.api.Assertions.assertThat;

import io.lettuce.core.CredentialsProvider;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisURI;
import io.lettuce.core.Subscription;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/** A provider of Lettuce's current credentials API, behind the starter's renewable login. */
class LoginTest {

  private final CompletableFuture<RedisCredentials> token = new CompletableFuture<>();
  private final List<Consumer<RedisCredentials>> listeners = new ArrayList<>();
  private CredentialsProvider forLocks;

  @BeforeEach
  void wrapProvider() {
    RedisURI uri = RedisURI.create("cache.invalid", 6379);
    uri.setCredentialsProvider(new Tokens());
    new Login.Renewable(
            Login.of(uri), Mono.empty(), new ApplicationThreads(getClass().getClassLoader()))
        .forUri()
        .applyTo(uri);
    forLocks = uri.getCredentialsProviderAsync();
  }

  @Test
  void lateCredentialsAreDeliveredWithoutBlocking() {
    CompletionStage<String> user =
        forLocks.resolveCredentialsAsync().thenApply(RedisCredentials::getUsername);
    assertThat(user).isNotDone();

    token.complete(RedisCredentials.just("orders", "token"));

    assertThat(user).isCompletedWithValue("orders");
  }

  @Test
  void streamedCredentialsAreDeliveredUntilSubscriptionIsClosed() {
    List<RedisCredentials> received = new ArrayList<>();
    RedisCredentials renewed = RedisCredentials.just("orders", "renewed");
    assertThat(forLocks.supportsStreaming()).isTrue();

    Subscription subscription = forLocks.subscribeToCredentials(received::add, error -> {});
    listeners.forEach(listener -> listener.accept(renewed));
    subscription.close();

    assertThat(received).containsExactly(renewed);
    assertThat(listeners).isEmpty();
  }

  private final class Tokens implements CredentialsProvider {
    @Override
    public CompletionStage<RedisCredentials> resolveCredentialsAsync() {
      return token;
    }

    @Override
    public boolean supportsStreaming() {
      return true;
    }

    @Override
    public Subscription subscribeToCredentials(
        Consumer<RedisCredentials> listener, Consumer<Throwable> errors) {
      listeners.add(listener);
      return () -> listeners.remove(listener);
    }
  }
}
