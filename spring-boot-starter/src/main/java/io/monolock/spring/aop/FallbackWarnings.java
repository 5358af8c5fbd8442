// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static java.util.function.Predicate.not;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.springframework.aop.Advisor;
import org.springframework.aop.aspectj.AspectJAopUtils;
import org.springframework.aop.aspectj.AspectJPrecedenceInformation;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.core.annotation.OrderUtils;
import org.springframework.util.ClassUtils;

/**
 * Warns about advice that a fallback does not get, although its author may expect it. A correct
 * application can get these warnings, so each has a logger of its own.
 */
final class FallbackWarnings {

  private static final Logger SKIPPED_ASPECT = UnsafeDeclarations.logger("fallback-aspect");
  private static final Logger NO_TRANSACTION = UnsafeDeclarations.logger("fallback-transaction");

  /** The packages of advice that is known to be no permission check, or that a fallback gets. */
  private static final List<String> LIBRARIES =
      List.of(
          "org.springframework.",
          "io.micrometer.",
          "io.opentelemetry.",
          "io.github.resilience4j.",
          "io.monolock.spring.transaction.");

  /** The annotations, each with the attribute that holds its propagation. */
  private static final Map<String, String> TRANSACTIONAL =
      Map.of(
          "org.springframework.transaction.annotation.Transactional", "propagation",
          "jakarta.transaction.Transactional", "value");

  private static final Set<String> STARTS_NO_TRANSACTION =
      Set.of("SUPPORTS", "NOT_SUPPORTED", "NEVER");

  private final BeanFactory beans;

  /** The methods seen with a proxy. {@link DeclarationChecks} also checks methods without one. */
  private final Set<LockedMethod> checkedMethods = ConcurrentHashMap.newKeySet();

  private final Set<String> warnings = ConcurrentHashMap.newKeySet();

  FallbackWarnings(BeanFactory beans) {
    this.beans = beans;
  }

  static void warnAboutTransactions(LockedMethod method) {
    for (Fallback fallback : method.fallbacks()) {
      if (propagationOf(fallback).filter(not(STARTS_NO_TRANSACTION::contains)).isPresent()) {
        NO_TRANSACTION.warn(
            "{}: @Transactional does not apply to its fallback {}, so a failure can leave partial"
                + " writes. Move that work to a @Transactional method of another bean, or use a"
                + " TransactionTemplate or TransactionalOperator. Then make the fallback private,"
                + " without that annotation.",
            method,
            fallback);
      }
    }
  }

  private static Optional<String> propagationOf(Fallback fallback) {
    Method method = fallback.method();
    boolean canBeAdvised =
        (method.getModifiers() & (Modifier.PRIVATE | Modifier.STATIC | Modifier.FINAL)) == 0;
    Optional<String> own = propagationOn(method);
    return own.isEmpty() && fallback.handlesOutage() && canBeAdvised
        ? propagationOn(method.getDeclaringClass())
        : own;
  }

  private static Optional<String> propagationOn(AnnotatedElement element) {
    MergedAnnotations annotations = MergedAnnotations.from(element, SearchStrategy.TYPE_HIERARCHY);
    return TRANSACTIONAL.entrySet().stream()
        .flatMap(type -> annotations.get(type.getKey()).getValue(type.getValue()).stream())
        .map(Object::toString)
        .findFirst();
  }

  /** Covers the beans that did not exist at startup. */
  void beforeCall(LockedMethod method, MethodInvocation call) {
    if (!method.fallbacks().isEmpty() && !checkedMethods.contains(method)) {
      warnAboutAspects(method, InnerAdvice.proxyOf(call));
    }
  }

  void warnAboutAspects(LockedMethod method, @Nullable Object proxy) {
    checkedMethods.add(method);
    if (method.fallbacks().stream().noneMatch(Fallback::handlesOutage)) {
      return;
    }
    InnerAdvice.of(proxy, method.method()).stream()
        .filter(advisor -> hasDefaultOrder(advisor) && !FallbackGuards.isGuard(advisor.getAdvice()))
        .flatMap(advisor -> describeSkipped(advisor).stream())
        .map(skipped -> method + ": during an outage, its fallback runs without " + skipped)
        .filter(warnings::add)
        .forEach(SKIPPED_ASPECT::warn);
  }

  private static boolean hasDefaultOrder(Advisor advisor) {
    return advisor instanceof Ordered ordered
        ? ordered.getOrder() == Ordered.LOWEST_PRECEDENCE
        : !declaresOrder(advisor.getClass());
  }

  /** Returns the advice with its remedy, unless it is a library's or was placed on purpose. */
  private Optional<String> describeSkipped(Advisor advisor) {
    AspectJPrecedenceInformation info = AspectJAopUtils.getAspectJPrecedenceInformationFor(advisor);
    Class<?> aspect =
        info != null && beans.containsBean(info.getAspectName())
            ? beans.getType(info.getAspectName())
            : null;
    return aspect != null
        ? describeAspect(ClassUtils.getUserClass(aspect))
        : describeAdvisor(advisor);
  }

  private static Optional<String> describeAspect(Class<?> type) {
    if (isFromLibrary(type) || declaresOrder(type)) {
      return Optional.empty();
    }
    return Optional.of(
        "the aspect "
            + type.getName()
            + ". If that checks permissions, annotate its class with @Order(0) so that it runs"
            + " before the lock. Otherwise use @Order(Ordered.LOWEST_PRECEDENCE).");
  }

  private static Optional<String> describeAdvisor(Advisor advisor) {
    Class<?> type = ClassUtils.getUserClass(AopUtils.getTargetClass(advisor.getAdvice()));
    // Spring ignores @Order on an interceptor, and an advisor's default order looks like any other.
    if (isFromLibrary(type) || Ordered.class.isAssignableFrom(type)) {
      return Optional.empty();
    }
    return Optional.of(
        "the advice in "
            + (type.isHidden() ? type.getNestHost() : type).getName()
            + ". If that checks permissions, give its Advisor the order 0, as with setOrder(0),"
            + " so that it runs before the lock. Otherwise use Ordered.LOWEST_PRECEDENCE - 1.");
  }

  private static boolean declaresOrder(Class<?> type) {
    return Ordered.class.isAssignableFrom(type) || OrderUtils.getOrder(type) != null;
  }

  private static boolean isFromLibrary(Class<?> type) {
    return LIBRARIES.stream().anyMatch(type.getName()::startsWith)
        || type.getNestHost() == RetryPlacement.class;
  }
}
