// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import io.monolock.spring.aop.signature.LockedAnnotations;
import io.monolock.spring.checks.refusal.Refusal;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.BeanFactoryAware;
import org.springframework.beans.factory.config.SmartInstantiationAwareBeanPostProcessor;
import org.springframework.beans.factory.support.MergedBeanDefinitionPostProcessor;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.core.Ordered;
import org.springframework.util.ClassUtils;

/**
 * Shows post-processors the proxy of a locked bean that is in a dependency cycle.
 *
 * <p>Spring creates that proxy early and then passes the bean itself to the post-processors, so a
 * scheduler or listener container would call it without the lock. This post-processor follows the
 * proxy creator and substitutes the proxy. {@link Last} puts the bean back, because Spring rejects
 * any other result in a cycle.
 */
final class EarlyProxies implements SmartInstantiationAwareBeanPostProcessor, Ordered {

  static final String BEAN_NAME = "monolockEarlyProxies";

  /**
   * A bean in creation.
   *
   * @param restorable whether {@link Last} is registered and received the same proxy
   */
  private record Early(Object target, Object proxy, boolean restorable) {}

  private final Map<String, Early> inCreation = new ConcurrentHashMap<>();
  private final Map<String, List<Refusal>> refusals = new ConcurrentHashMap<>();

  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE + 1;
  }

  @Override
  public Object getEarlyBeanReference(Object bean, String name) {
    Object target = AopProxyUtils.getSingletonTarget(bean);
    if (target != null && UnproxiedBeans.mayLock(bean)) {
      inCreation.put(name, new Early(target, bean, false));
    }
    return bean;
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // tells a bean from its proxy
  public Object postProcessAfterInitialization(Object bean, String name) {
    Early early = inCreation.get(name);
    if (early == null || early.target() != bean) {
      return bean;
    }
    EntryPoints entryPoints = new EntryPoints(ClassUtils.getUserClass(bean));
    if (early.restorable()
        && entryPoints.mayBeLocked()
        && entryPoints.areCallableOn(early.proxy())) {
      return early.proxy();
    }
    inCreation.remove(name);
    refusals.put(
        name,
        entryPoints.lockedJobsAndListeners().stream()
            .map(
                method ->
                    new Refusal(
                        "%s: Spring would call this method without the lock, because bean '%s' is in a dependency cycle."
                            .formatted(LockedAnnotations.nameOf(method, entryPoints.type()), name),
                        "Break the cycle, for example with @Lazy where the bean is injected."))
            .toList());
    return bean;
  }

  /** Returns the jobs and listeners of a bean for which the proxy could not be substituted. */
  List<Refusal> takeRefusals(String name) {
    return Objects.requireNonNullElse(refusals.remove(name), List.of());
  }

  /** Runs last: Spring registers unordered merged-definition post-processors after all others. */
  static final class Last
      implements SmartInstantiationAwareBeanPostProcessor,
          MergedBeanDefinitionPostProcessor,
          BeanFactoryAware,
          AopInfrastructureBean {

    private Map<String, Early> inCreation = Map.of();

    @Override
    public void setBeanFactory(BeanFactory beans) {
      inCreation = beans.getBean(BEAN_NAME, EarlyProxies.class).inCreation;
    }

    @Override
    public void postProcessMergedBeanDefinition(
        RootBeanDefinition bean, Class<?> type, String name) {}

    @Override
    @SuppressWarnings("ReferenceEquality") // tells a bean from its proxy
    public Object getEarlyBeanReference(Object bean, String name) {
      inCreation.computeIfPresent(
          name, (key, early) -> new Early(early.target(), early.proxy(), early.proxy() == bean));
      return bean;
    }

    @Override
    @SuppressWarnings("ReferenceEquality") // tells a bean from its proxy
    public Object postProcessAfterInitialization(Object bean, String name) {
      Early early = inCreation.remove(name);
      return early != null && early.proxy() == bean ? early.target() : bean;
    }
  }
}
