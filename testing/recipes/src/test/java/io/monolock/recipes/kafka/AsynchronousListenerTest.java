// SPDX-License-Identifier: Apache-2.0
package io.monolock.recipes.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.spring.Locked;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.aop.LockedAutoConfiguration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.kafka.annotation.KafkaHandler;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.retrytopic.RetryTopicConfiguration;
import org.springframework.kafka.retrytopic.RetryTopicConfigurationBuilder;
import org.springframework.scheduling.annotation.Async;
import reactor.core.publisher.Mono;

/** The starter refuses the listeners that the recipe rules out. No container runs. */
class AsynchronousListenerTest {

  static class Listeners {
    @Locked(key = "a")
    @KafkaListener(topics = "orders")
    Mono<Void> mono(String order) {
      return Mono.empty();
    }

    @Locked(key = "a")
    @KafkaListener(topics = "orders")
    @KafkaListener(topics = "returns")
    CompletableFuture<Void> future(String order) {
      return CompletableFuture.completedFuture(null);
    }

    @Locked(key = "a")
    @KafkaListener(topics = "orders")
    @RetryableTopic // It never sees the failure of a void method on another thread.
    @Async
    void async(String order) {}

    @Locked(key = "a")
    @KafkaListener(topics = "orders")
    void plain(String order) {}

    @Locked(key = "a")
    @KafkaListener(topics = "orders")
    @RetryableTopic
    Mono<Void> retried(String order) {
      return Mono.empty();
    }
  }

  @KafkaListener(topics = "orders")
  static class Handlers {
    @Locked(key = "a")
    @KafkaHandler
    Mono<Void> handler(String order) {
      return Mono.empty();
    }

    @Locked(key = "a")
    @KafkaHandler
    void plainHandler(Integer order) {}

    @Locked(key = "a")
    Mono<Void> other() {
      return Mono.empty();
    }
  }

  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withPropertyValues("monolock.store=memory")
          .withConfiguration(
              AutoConfigurations.of(
                  MonolockAutoConfiguration.class, LockedAutoConfiguration.class));

  @Test
  void onlyAsynchronousListenersAreRefused() {
    runner
        .withUserConfiguration(Listeners.class, Handlers.class)
        .run(
            context ->
                assertThat(context.getStartupFailure().getMessage().lines())
                    .allMatch(line -> line.contains("asynchronous Kafka listener"))
                    .map(line -> line.replaceFirst(".*\\.(\\w+)\\(\\w*\\):.*", "$1"))
                    .containsExactlyInAnyOrder("mono", "future", "async", "handler"));
  }

  @Test
  void retryTopicsFromBeanAreAccepted() {
    runner
        .withUserConfiguration(Handlers.class)
        .withBean(
            RetryTopicConfiguration.class,
            () ->
                RetryTopicConfigurationBuilder.newInstance()
                    .create(new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(Map.of()))))
        .run(context -> assertThat(context).hasNotFailed());
  }
}
