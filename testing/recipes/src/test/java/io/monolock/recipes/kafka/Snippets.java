// SPDX-License-Identifier: Apache-2.0
package io.monolock.recipes.kafka;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.spring.Locked;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.EmbeddedKafkaKraftBroker;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.backoff.BackOff;
import org.springframework.util.backoff.FixedBackOff;

/** Runs the Kafka recipe on two instances of one consumer group, with an embedded broker. */
@Tag("thorough")
class Snippets {

  private static final Duration TIMEOUT = Duration.ofSeconds(90);

  /** The number of failures after which Spring's default handler skips a record. */
  private static final int DEFAULT_ATTEMPTS = 10;

  private static EmbeddedKafkaBroker broker;

  private final String topic = UUID.randomUUID().toString();
  private final RedisServer redis = RedisServer.start();
  private final Orders orders = new Orders();
  private final AtomicInteger failures = new AtomicInteger();
  private final List<ConfigurableApplicationContext> instances = new ArrayList<>();

  static class Orders {
    final List<String> events = new CopyOnWriteArrayList<>();
    final CompletableFuture<Void> slowWork = new CompletableFuture<>();

    void applyIfNew(ConsumerRecord<String, String> record) {
      events.add("start " + record.value());
      if (record.value().equals("invalid")) {
        throw new IllegalStateException("The record is invalid");
      }
      if (record.value().equals("slow")) {
        slowWork.join();
      }
      events.add("end " + record.value());
    }
  }

  static class Listener {
    private final Orders orders;

    Listener(Orders orders) {
      this.orders = orders;
    }

    @KafkaListener(topics = "${orders.topic}")
    @Locked(keys = "'order:' + #record.key()")
    public void onRecord(ConsumerRecord<String, String> record) {
      orders.applyIfNew(record);
    }
  }

  @EnableAutoConfiguration
  @Import(Listener.class)
  static class App {
    @Bean
    DefaultErrorHandler errorHandler() {
      BackOff unlimited = new FixedBackOff(500, FixedBackOff.UNLIMITED_ATTEMPTS);
      DefaultErrorHandler handler = new DefaultErrorHandler();
      handler.setBackOffFunction((record, e) -> e instanceof LockException ? unlimited : null);
      return handler;
    }
  }

  @BeforeAll
  static void startBroker() {
    broker =
        new EmbeddedKafkaKraftBroker(1, 1)
            .brokerProperties(
                Map.of(
                    "offsets.topic.num.partitions", "1",
                    "transaction.state.log.num.partitions", "1",
                    "transaction.state.log.replication.factor", "1",
                    "transaction.state.log.min.isr", "1",
                    "group.initial.rebalance.delay.ms", "0"));
    broker.afterPropertiesSet();
  }

  @AfterAll
  static void stopBroker() {
    broker.destroy();
  }

  @AfterEach
  void stop() {
    orders.slowWork.complete(null);
    instances.forEach(ConfigurableApplicationContext::close);
    redis.close();
  }

  private ConfigurableApplicationContext start(String... properties) {
    if (instances.isEmpty()) {
      broker.addTopics(topic);
    }
    ConfigurableApplicationContext instance =
        new SpringApplicationBuilder(App.class)
            .properties(
                "monolock.redis.url=" + redis.uri(),
                "monolock.wait-at-most=50ms",
                "orders.topic=" + topic,
                "spring.kafka.bootstrap-servers=" + broker.getBrokersAsString(),
                "spring.kafka.consumer.group-id=" + topic,
                "spring.kafka.consumer.heartbeat-interval=200ms",
                "spring.kafka.consumer.auto-offset-reset=earliest")
            .properties(properties)
            .initializers(context -> context.getBeanFactory().registerSingleton("orders", orders))
            .run();
    instance
        .getBean(DefaultErrorHandler.class)
        .setRetryListeners((record, e, attempt) -> failures.incrementAndGet());
    instances.add(instance);
    return instance;
  }

  private void send(String... values) {
    @SuppressWarnings("unchecked")
    KafkaTemplate<String, String> template = instances.get(0).getBean(KafkaTemplate.class);
    Stream.of(values).forEach(value -> template.send(topic, "42", value).join());
  }

  private ReactiveLocker locker() {
    return instances.get(0).getBean(ReactiveLocker.class);
  }

  private void awaitFailures(int count) {
    await().atMost(TIMEOUT).until(() -> failures.get() >= count);
  }

  private List<String> eventsUntil(String last) {
    await().atMost(TIMEOUT).until(() -> orders.events.contains(last));
    return orders.events;
  }

  @Test
  void recordOutlastsBusyKeyAndStalledRedis() {
    start();
    start();
    Lock busy =
        locker()
            .acquire("order:42", LockOptions.of(Duration.ofHours(1)).waitAtMost(TIMEOUT))
            .block(TIMEOUT);
    send("first", "second");
    awaitFailures(DEFAULT_ATTEMPTS + 1);
    redis.pause();
    awaitFailures(failures.get() + DEFAULT_ATTEMPTS + 2);
    assertThat(orders.events).isEmpty();

    redis.resume();
    busy.release().retry().block(TIMEOUT);

    assertThat(eventsUntil("end second"))
        .containsExactly("start first", "end first", "start second", "end second");
  }

  @Test
  void redeliveryAfterRebalanceWaitsForPreviousOwner() {
    start("spring.kafka.consumer.properties.max.poll.interval.ms=3000");
    send("slow", "next");
    eventsUntil("start slow");
    failures.set(0);

    start();
    awaitFailures(DEFAULT_ATTEMPTS + 1);
    assertThat(orders.events).containsExactly("start slow");
    orders.slowWork.complete(null);

    await()
        .atMost(TIMEOUT)
        .untilAsserted(
            () ->
                assertThat(orders.events)
                    .startsWith("start slow", "end slow")
                    .containsSubsequence("end slow", "end slow", "end next"));
  }

  @Test
  void otherErrorsKeepTheDefaultLimit() {
    start("monolock.wait-at-most=60s");

    send("invalid", "next");

    assertThat(eventsUntil("end next"))
        .filteredOn("start invalid"::equals)
        .hasSize(DEFAULT_ATTEMPTS);
  }

  @Test
  void kafkaTransactionKeepsLockOnlyWithSynchronization() {
    Listener listener =
        start(
                "spring.kafka.producer.transaction-id-prefix=" + topic,
                "spring.kafka.listener.auto-startup=false",
                "monolock.wait-at-most=60s",
                "monolock.hold-until-commit=true")
            .getBean(Listener.class);
    KafkaTransactionManager<?, ?> manager = instances.get(0).getBean(KafkaTransactionManager.class);
    assertThat(isLockedAtCommit(manager, listener)).isFalse();

    manager.setTransactionSynchronization(KafkaTransactionManager.SYNCHRONIZATION_ALWAYS);

    assertThat(isLockedAtCommit(manager, listener)).isTrue();
  }

  private boolean isLockedAtCommit(KafkaTransactionManager<?, ?> manager, Listener listener) {
    return new TransactionTemplate(manager)
        .execute(
            status -> {
              listener.onRecord(new ConsumerRecord<>(topic, 0, 0, "42", "first"));
              return locker().inspect("order:42").hasElement().block(TIMEOUT);
            });
  }
}
