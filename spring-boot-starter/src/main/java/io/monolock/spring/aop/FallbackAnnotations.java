// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.spring.aop.signature.SourceSignature;
import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;

/**
 * What a fallback declares for itself.
 *
 * @param own the types of its annotations
 * @param distinct those that do not already apply to its locked method
 * @param isTransactional whether the fallback itself declares a transaction
 * @param classWrites whether its class starts a writable transaction, and the locked method does
 *     not opt out
 */
record FallbackAnnotations(
    List<Class<?>> own, List<Class<?>> distinct, boolean isTransactional, boolean classWrites) {

  /** By name, because spring-tx is optional. */
  private static final List<String> TRANSACTIONAL =
      List.of(
          "org.springframework.transaction.annotation.Transactional",
          "jakarta.transaction.Transactional");

  static FallbackAnnotations of(SourceSignature fallback, Method locked) {
    Method method = fallback.method();
    MergedAnnotations ofLocked = annotationsOf(locked);
    Stream<MergedAnnotation<Annotation>> inherited =
        annotationsOf(fallback.beanClass()).stream()
            .filter(ofClass -> !ofLocked.isPresent(ofClass.getType()));
    return new FallbackAnnotations(
        typesExcept(method, Stream.empty()),
        typesExcept(method, Stream.concat(ofLocked.stream(), inherited)),
        transactionOf(method).isPresent(),
        transactionOf(locked).map(FallbackAnnotations::starts).orElse(true)
            && transactionOf(method.getDeclaringClass())
                .filter(FallbackAnnotations::starts)
                .filter(declared -> !declared.getValue("readOnly", Boolean.class).orElse(false))
                .isPresent());
  }

  private static List<Class<?>> typesExcept(
      Method method, Stream<MergedAnnotation<Annotation>> others) {
    List<String> excluded = others.map(FallbackAnnotations::text).toList();
    return annotationsOf(method).stream()
        .filter(each -> !excluded.contains(text(each)))
        .<Class<?>>map(MergedAnnotation::getType)
        .toList();
  }

  private static boolean starts(MergedAnnotation<?> transactional) {
    Object propagation =
        transactional.getValue("propagation").or(() -> transactional.getValue("value")).orElse("");
    return List.of("REQUIRED", "REQUIRES_NEW", "NESTED").contains(propagation.toString());
  }

  private static Optional<MergedAnnotation<Annotation>> transactionOf(AnnotatedElement element) {
    return TRANSACTIONAL.stream()
        .map(type -> annotationsOf(element).get(type))
        .filter(MergedAnnotation::isPresent)
        .findFirst();
  }

  private static MergedAnnotations annotationsOf(AnnotatedElement element) {
    return MergedAnnotations.from(element, SearchStrategy.TYPE_HIERARCHY);
  }

  /** Comparable without synthesizing the annotation, for which a native image needs hints. */
  private static String text(MergedAnnotation<?> annotation) {
    return annotation.getType().getName() + annotation.asAnnotationAttributes();
  }
}
