// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.spring.aop.signature.DeclaredResult;
import io.monolock.spring.aop.signature.DeferredResults;
import java.lang.reflect.AnnotatedElement;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.scheduling.annotation.Scheduled;
import reactor.core.Disposable;

/**
 * Warns about methods whose lock does not cover their work. Each warning has a logger of its own,
 * so that an application can silence one. Optional libraries are recognized by name.
 */
final class UnsafeDeclarations {

  private static final Logger STREAMED_RESPONSE = logger("streamed-response");
  private static final Logger ASYNC_LISTENER = logger("async-listener");
  private static final Logger SUBSCRIBING_JOB = logger("subscribing-job");

  private static final String KAFKA = "org.springframework.kafka.annotation.";

  private UnsafeDeclarations() {}

  static Logger logger(String name) {
    return LoggerFactory.getLogger("io.monolock.spring.warnings." + name);
  }

  static void warnAbout(LockedMethod method) {
    if (streamsResponseBody(method)) {
      STREAMED_RESPONSE.warn(
          "{}: the body of the ResponseEntity is written after the lock is released. Return the"
              + " Flux or a plain body, or lock the method that creates the body.",
          method);
    }
    if (isAsynchronous(method) && isKafkaListener(method) && !hasRetryTopic(method)) {
      ASYNC_LISTENER.warn(
          "{}: when a key stays busy or Redis is unavailable, an asynchronous Kafka listener loses"
              + " or repeats records, or stalls its partition. Use a plain method, and an error"
              + " handler that retries a LockException.",
          method);
    }
    if (isSubscribingJob(method)) {
      SUBSCRIBING_JOB.warn(
          "{}: the job returns a Disposable, so its work runs after the lock is released. Remove"
              + " subscribe() and return the Mono or Flux, or await it in a suspend function.",
          method);
    }
  }

  /** Any other method may lock only the start of its work on purpose. */
  private static boolean isSubscribingJob(LockedMethod method) {
    return new DeclaredResult(method.method()).rawType() == Disposable.class
        && has(method.method(), Scheduled.class.getName());
  }

  private static boolean streamsResponseBody(LockedMethod method) {
    ResolvableType result = new DeclaredResult(method.method()).typeIn(method.beanClass());
    return switch (method.result()) {
      case SUSPENDED -> hasDeferredBody(result);
      case MONO, FUTURE, ASYNC_FUTURE -> hasDeferredBody(result.getGeneric(0));
      case FLUX, BLOCKING -> false;
    };
  }

  private static boolean hasDeferredBody(ResolvableType value) {
    for (ResolvableType type = value; type.resolve() != null; type = type.getSuperType()) {
      if (type.toClass().getName().equals("org.springframework.http.HttpEntity")) {
        return DeferredResults.isDeferred(type.getGeneric(0).toClass());
      }
    }
    return false;
  }

  private static boolean isAsynchronous(LockedMethod method) {
    return method.result() != ResultType.BLOCKING
        || LockedMethod.isAsync(method.method(), method.beanClass());
  }

  private static boolean isKafkaListener(LockedMethod method) {
    return has(method.method(), KAFKA + "KafkaListener")
        || (has(method.method(), KAFKA + "KafkaHandler")
            && has(method.beanClass(), KAFKA + "KafkaListener"));
  }

  /** Spring forwards the failed record of an asynchronous listener to such a topic. */
  private static boolean hasRetryTopic(LockedMethod method) {
    return has(method.method(), KAFKA + "RetryableTopic")
        || has(method.beanClass(), KAFKA + "RetryableTopic");
  }

  private static boolean has(AnnotatedElement element, String annotation) {
    return MergedAnnotations.from(element, SearchStrategy.TYPE_HIERARCHY).isPresent(annotation);
  }
}
