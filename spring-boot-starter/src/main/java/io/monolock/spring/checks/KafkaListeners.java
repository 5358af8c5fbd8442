// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import io.monolock.spring.checks.refusal.Refusal;
import java.util.Optional;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;

/** Refuses asynchronous Kafka listeners, because the error handler never sees their lock errors. */
final class KafkaListeners {

  private static final String KAFKA = "org\\.springframework\\.kafka\\.annotation\\.";
  private static final String RETRY_TOPICS =
      "org.springframework.kafka.retrytopic.RetryTopicConfiguration";

  private KafkaListeners() {}

  static Optional<Refusal> check(LockedDeclaration method, ConfigurableListableBeanFactory beans) {
    if (method.isSynchronous() || !isListener(method)) {
      return Optional.empty();
    }
    // Without a future, the failure of an @Async method does not reach Spring Kafka at all.
    boolean reportsFailure = method.result() != LockedDeclaration.Result.PLAIN;
    if (reportsFailure && mayHaveRetryTopic(method, beans)) {
      return Optional.empty();
    }
    return Optional.of(
        new Refusal(
            method.name()
                + ": when a key stays busy or Redis is unavailable, an asynchronous Kafka listener"
                + " loses or repeats records, or stalls its partition.",
            "Use a blocking method without @Async, and an error handler that retries a LockException."
                + (reportsFailure
                    ? " If the order of the records does not matter, add @RetryableTopic instead."
                    : "")));
  }

  private static boolean isListener(LockedDeclaration method) {
    return ByName.hasAnnotation(method.method(), KAFKA + "KafkaListener")
        || (ByName.hasAnnotation(method.method(), KAFKA + "KafkaHandler")
            && ByName.hasAnnotation(method.beanClass(), KAFKA + "KafkaListener"));
  }

  /** Spring forwards the failed record of an asynchronous listener to such a topic. */
  private static boolean mayHaveRetryTopic(
      LockedDeclaration method, ConfigurableListableBeanFactory beans) {
    return ByName.hasAnnotation(method.method(), KAFKA + "RetryableTopic")
        || ByName.hasAnnotation(method.beanClass(), KAFKA + "RetryableTopic")
        || !ByName.beans(beans, RETRY_TOPICS).isEmpty();
  }
}
