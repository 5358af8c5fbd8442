// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.spring.aop.signature.SourceSignature;
import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Optional;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;

/**
 * What a fallback declares for itself.
 *
 * @param own the types of the annotations that its locked method lacks, or has with other values
 * @param isTransactional whether the fallback itself declares a transaction
 * @param classWrites whether its class declares a writable transaction
 */
record FallbackAnnotations(List<Class<?>> own, boolean isTransactional, boolean classWrites) {

  /** By name, because spring-tx is optional. */
  private static final List<String> TRANSACTIONAL =
      List.of(
          "org.springframework.transaction.annotation.Transactional",
          "jakarta.transaction.Transactional");

  static FallbackAnnotations of(SourceSignature fallback, Method locked) {
    Method method = fallback.method();
    List<String> shared = annotationsOf(locked).stream().map(FallbackAnnotations::text).toList();
    return new FallbackAnnotations(
        annotationsOf(method).stream()
            .filter(each -> !shared.contains(text(each)))
            .<Class<?>>map(MergedAnnotation::getType)
            .toList(),
        transactionOf(method).isPresent(),
        transactionOf(method.getDeclaringClass())
            .filter(declared -> !declared.getValue("readOnly", Boolean.class).orElse(false))
            .isPresent());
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
