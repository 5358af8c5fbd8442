// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import static io.monolock.spring.checks.refusal.StartupRefusedException.throwIfAny;
import static java.util.Objects.requireNonNull;

import io.monolock.spring.checks.refusal.Refusal;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationContextAware;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.context.event.SmartApplicationListener;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;
import org.springframework.util.PlaceholderResolutionException;

/**
 * Checks all beans once the singletons exist, which is before Spring starts jobs, listeners and web
 * servers, and reports their faults together.
 *
 * <p>A lazy or scoped bean is checked by its declared class. If that hides the actual class, the
 * bean is checked when it is created.
 */
final class StartupChecks
    implements BeanPostProcessor,
        ApplicationContextAware,
        SmartInitializingSingleton,
        SmartApplicationListener {

  static final String BEAN_NAME = "monolockStartupChecks";

  private static final Logger LOG = LoggerFactory.getLogger(StartupChecks.class);

  /** A factory bean and its product share a name. */
  private record Created(String name, Class<?> type) {}

  private final UnproxiedBeans unproxied = new UnproxiedBeans();
  private final Map<Created, Object> createdAtStartup = new ConcurrentHashMap<>();
  private final Set<Class<?>> accepted = ConcurrentHashMap.newKeySet();
  private @Nullable ConfigurableApplicationContext context;
  private @Nullable EarlyProxies earlyProxies;

  /** Null until the singletons exist. */
  private volatile @Nullable DeclarationSource advisor;

  @Override
  public void setApplicationContext(ApplicationContext context) {
    this.context = (ConfigurableApplicationContext) context;
    this.earlyProxies = context.getBean(EarlyProxies.BEAN_NAME, EarlyProxies.class);
  }

  /** Follows the proxy creator and {@link EarlyProxies}, and precedes schedulers and listeners. */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE + 2;
  }

  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    boolean started = advisor != null;
    if (!started || UnproxiedBeans.mayLock(bean)) {
      unproxied.onCreated(bean, name);
    }
    if (!(bean instanceof AopInfrastructureBean)) { // The target of a scoped proxy comes here too.
      Object target =
          UnproxiedBeans.isLockingProxy(bean) ? AopProxyUtils.getSingletonTarget(bean) : null;
      Object instance = target != null ? target : bean;
      Created created = new Created(name, ClassUtils.getUserClass(instance));
      if (started) {
        throwIfAny(check(created, instance));
      } else {
        createdAtStartup.put(created, instance);
      }
    }
    return bean;
  }

  @Override
  public void afterSingletonsInstantiated() {
    advisor = context().getBean(DeclarationSource.BEAN_NAME, DeclarationSource.class);
    List<Refusal> refusals = new ArrayList<>(unproxied.in(context(), this));
    createdAtStartup.forEach((created, instance) -> refusals.addAll(check(created, instance)));
    Set<String> known =
        createdAtStartup.keySet().stream().map(Created::name).collect(Collectors.toSet());
    createdAtStartup.clear();
    ConfigurableListableBeanFactory beans = context().getBeanFactory();
    for (String name : beans.getBeanDefinitionNames()) {
      if (!known.contains(name) && !beans.containsSingleton(name)) {
        refusals.addAll(checkDefinition(beans, name));
      }
    }
    refusals.sort(Comparator.comparing(Refusal::cause));
    throwIfAny(refusals);
  }

  @Override
  public boolean supportsEventType(Class<? extends ApplicationEvent> type) {
    return type == ContextRefreshedEvent.class || type == ApplicationReadyEvent.class;
  }

  /** Finds singletons that were registered late, and those of child contexts. */
  @Override
  public void onApplicationEvent(ApplicationEvent event) {
    ApplicationContext source =
        event instanceof ApplicationReadyEvent ready
            ? ready.getApplicationContext()
            : ((ContextRefreshedEvent) event).getApplicationContext();
    throwIfAny(unproxied.in(source, this));
  }

  private List<Refusal> check(Created bean, Object instance) {
    List<Refusal> refusals =
        new ArrayList<>(requireNonNull(earlyProxies).takeRefusals(bean.name()));
    refusals.addAll(check(bean.type()));
    return refusals.isEmpty() || TestDoubles.isMock(instance) ? List.of() : refusals;
  }

  private List<Refusal> checkDefinition(ConfigurableListableBeanFactory beans, String name) {
    Class<?> type = concreteClassOf(beans, name);
    if (type == null) {
      return List.of();
    }
    try {
      List<Refusal> refusals = new ArrayList<>(check(type));
      if (!beans.isFactoryBean(name)
          && beans.getMergedBeanDefinition(name) instanceof RootBeanDefinition definition) {
        refusals.addAll(CallbackCheck.check(definition, type));
      }
      return List.copyOf(refusals);
    } catch (IllegalStateException invalid) {
      if (invalid.getCause() instanceof PlaceholderResolutionException) {
        return List.of(); // A bean that is never used does not need its properties.
      }
      throw invalid;
    }
  }

  private static @Nullable Class<?> concreteClassOf(
      ConfigurableListableBeanFactory beans, String name) {
    try {
      Class<?> type =
          beans.getBeanDefinition(name).isAbstract() ? null : beans.getType(name, false);
      return type == null || Modifier.isAbstract(type.getModifiers())
          ? null
          : ClassUtils.getUserClass(type);
    } catch (RuntimeException | LinkageError missingClass) {
      LOG.debug("Cannot check bean '{}' before it is created", name, missingClass);
      return null;
    }
  }

  private List<Refusal> check(Class<?> type) {
    if (accepted.contains(type)) {
      return List.of();
    }
    ConfigurableListableBeanFactory beans = context().getBeanFactory();
    Environment environment = context().getEnvironment();
    DeclarationSource lock = requireNonNull(advisor);
    LockedClass locked = lock.describe(type);
    List<Refusal> refusals = new ArrayList<>(UnmatchedMethods.check(locked));
    refusals.addAll(SelfCalls.check(locked, environment, beans));
    for (LockedDeclaration method : locked.methods().values()) {
      Stream.of(
              LateWork.check(method),
              KafkaListeners.check(method, beans),
              TimeLimiters.check(method, beans, lock.getOrder()),
              OpenInView.check(method, beans, environment))
          .flatMap(Optional::stream)
          .forEach(refusals::add);
    }
    if (refusals.isEmpty()) {
      accepted.add(type);
    }
    return List.copyOf(refusals);
  }

  private ConfigurableApplicationContext context() {
    return requireNonNull(context);
  }
}
