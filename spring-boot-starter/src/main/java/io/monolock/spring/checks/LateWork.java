// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import io.monolock.spring.aop.signature.DeferredResults;
import io.monolock.spring.checks.refusal.Refusal;
import java.util.Optional;
import org.springframework.core.ResolvableType;

/** Refuses results whose declared type shows that the work runs after the release. */
final class LateWork {

  private static final String DISPOSABLE = "(reactor\\.core|io\\.reactivex\\..*)\\.Disposable";

  private LateWork() {}

  static Optional<Refusal> check(LockedDeclaration method) {
    ResolvableType value = method.valueType();
    if (hasLazyBody(value)) {
      return Optional.of(
          new Refusal(
              method.name()
                  + ": the body of the ResponseEntity would be produced after the lock is released.",
              "Return the Flux itself or a plain body. To keep the ResponseEntity, move @Locked to"
                  + " a method of another bean that returns the body."));
    }
    // Any other method has a caller, and may lock only the start of its work on purpose.
    if (ByName.supertypes(value.toClass(), DISPOSABLE).findAny().isPresent()
        && EntryPoints.isJobOrListener(method.method(), method.beanClass())) {
      return Optional.of(
          new Refusal(
              method.name()
                  + ": the job or listener returns a Disposable, so its work would run after the"
                  + " lock is released.",
              "Remove subscribe() and return the Mono or Flux, or wait for the work in the method."));
    }
    return Optional.empty();
  }

  private static boolean hasLazyBody(ResolvableType value) {
    return ByName.supertypes(value.toClass(), "org\\.springframework\\.http\\.HttpEntity")
        .anyMatch(entity -> DeferredResults.isDeferred(value.as(entity).getGeneric(0).toClass()));
  }
}
