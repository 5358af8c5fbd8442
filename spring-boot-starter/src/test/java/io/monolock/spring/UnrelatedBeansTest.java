// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.ReactiveLocker;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.Advisor;
import org.springframework.aop.Pointcut;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.DefaultBeanFactoryPointcutAdvisor;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.NameMatchMethodPointcut;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.config.ListFactoryBean;
import org.springframework.beans.factory.config.MethodInvokingFactoryBean;
import org.springframework.beans.factory.support.BeanDefinitionBuilder;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.autoconfigure.context.ConfigurationPropertiesAutoConfiguration;
import org.springframework.boot.context.annotation.ImportCandidates;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindHandlerAdvisor;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.AbstractBindHandler;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.ImportBeanDefinitionRegistrar;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Scope;
import org.springframework.context.annotation.ScopedProxyMode;
import org.springframework.core.annotation.Order;
import org.springframework.core.type.AnnotationMetadata;
import org.springframework.jdbc.datasource.SimpleDriverDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.util.ClassUtils;

/**
 * Starts applications that lock nothing with and without the starter, and compares their beans.
 * They are small, because one bean that is created early would hide the others.
 */
@ExtendWith({OutputCaptureExtension.class, RedisExtension.class})
class UnrelatedBeansTest {

  /** What the beans of the running application have seen, in order. */
  private static final List<String> EVENTS = new ArrayList<>();

  private static final List<String> STARTER =
      ImportCandidates.load(AutoConfiguration.class, null).getCandidates().stream()
          .filter(name -> name.startsWith("io.monolock."))
          .toList();

  private CapturedOutput output;
  private RedisServer redis;

  @BeforeEach
  void setUp(CapturedOutput output, RedisServer redis) {
    this.output = output;
    this.redis = redis;
  }

  @ParameterizedTest
  @ValueSource(
      classes = {
        FactoriesOfUnknownType.class,
        PrimaryFactoryOfUnknownType.class,
        AdvisorWithDependency.class,
        PostProcessorWithProperties.class,
        OwnBindHandler.class,
        LazyBeans.class,
        ProxyWithLazyAdvice.class,
        ScopedTransactionManager.class
      })
  void starterChangesNoBean(Class<?> application) {
    ApplicationContextRunner runner =
        runner(application)
            .withConfiguration(
                AutoConfigurations.of(
                    AopAutoConfiguration.class, ConfigurationPropertiesAutoConfiguration.class));

    assertSameBeans(runner, withStarter(runner));
  }

  @Test
  @Tag("thorough")
  void starterChangesNoBeanOfSpringBoot() {
    ApplicationContextRunner runner = runner(WholeApplication.class);

    assertSameBeans(
        runner.withPropertyValues("spring.autoconfigure.exclude=" + String.join(",", STARTER)),
        runner);
  }

  /** Spring resolves an argument by type, for which it creates factory beans before their time. */
  @Test
  void postProcessorsAndAdvisorsHaveNoArguments() {
    withStarter(runner(LazyBeans.class))
        .withConfiguration(AutoConfigurations.of(DataRedisAutoConfiguration.class))
        .run(
            context -> {
              ConfigurableListableBeanFactory beans = context.getBeanFactory();
              assertThat(
                      Stream.of(
                              BeanFactoryPostProcessor.class,
                              BeanPostProcessor.class,
                              Advisor.class,
                              ConfigurationPropertiesBindHandlerAdvisor.class)
                          .flatMap(type -> Stream.of(beans.getBeanNamesForType(type)))
                          .filter(name -> name.startsWith("monolock")))
                  .hasSizeGreaterThan(8)
                  .allSatisfy(
                      name ->
                          assertThat(
                                  ((RootBeanDefinition) beans.getMergedBeanDefinition(name))
                                      .getResolvedFactoryMethod()
                                      .getParameters())
                              .isEmpty());
            });
  }

  private ApplicationContextRunner runner(Class<?> application) {
    return new ApplicationContextRunner()
        .withPropertyValues(
            "shop.currency=EUR",
            "monolock.redis.url=" + redis.uri(),
            "spring.data.redis.url=" + redis.uri())
        .withUserConfiguration(application);
  }

  private static ApplicationContextRunner withStarter(ApplicationContextRunner runner) {
    return runner.withConfiguration(
        AutoConfigurations.of(
            STARTER.stream()
                .map(name -> ClassUtils.resolveClassName(name, null))
                .toArray(Class<?>[]::new)));
  }

  private void assertSameBeans(ApplicationContextRunner without, ApplicationContextRunner with) {
    List<String> names = new ArrayList<>();
    List<String> expected = new ArrayList<>();
    EVENTS.clear();
    without.run(
        context -> {
          names.addAll(List.of(context.getBeanDefinitionNames()));
          expected.addAll(describe(context.getBeanFactory(), names, 0));
        });
    assertThat(EVENTS).isNotEmpty();

    int logged = output.length();
    EVENTS.clear();
    with.run(
        context -> {
          assertThat(describe(context.getBeanFactory(), names, logged))
              .containsExactlyElementsOf(expected);
          assertThat(context).hasSingleBean(ReactiveLocker.class);
        });
  }

  private List<String> describe(
      ConfigurableListableBeanFactory beans, List<String> names, int logStart) {
    List<String> facts = new ArrayList<>(EVENTS);
    names.forEach(name -> facts.add(name + ": " + describe(beans.getSingleton(name))));
    output
        .toString()
        .substring(logStart)
        .lines()
        .filter(line -> line.contains("not eligible for getting processed"))
        .forEach(line -> facts.add(line.replaceAll(".*(Bean '.*?').*", "$1 was created early")));
    return facts;
  }

  private static String describe(Object bean) {
    if (bean instanceof Advised proxy) {
      return (AopUtils.isCglibProxy(bean) ? "class" : "interface")
          + " proxy with advisors: "
          + proxy.getAdvisorCount();
    }
    return bean == null
        ? "not created"
        : ClassUtils.getUserClass(bean).getName().replaceFirst("\\$\\$Lambda.*", "");
  }

  /** Records when it is created, and whether it was autowired by then. */
  public static class Prices implements InitializingBean {
    @Value("${shop.currency}")
    String currency;

    @Override
    public void afterPropertiesSet() {
      EVENTS.add(getClass().getSimpleName() + " initialized with currency " + currency);
    }

    public String label() {
      return "prices in " + currency;
    }
  }

  /** Knows the type of its product only after its properties are set, as many clients do. */
  public static class ClientFactory extends Prices implements FactoryBean<Object> {
    private Class<?> type;

    public void setType(Class<?> type) {
      this.type = type;
    }

    @Override
    public Class<?> getObjectType() {
      return type;
    }

    @Override
    public Object getObject() {
      return (Supplier<String>) this::label;
    }

    static BeanDefinitionBuilder definition() {
      return BeanDefinitionBuilder.genericBeanDefinition(ClientFactory.class)
          .addPropertyValue("type", Supplier.class);
    }
  }

  /** An unordered post-processor misses the beans that are created while it is registered. */
  static class Recorder implements BeanPostProcessor {
    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
      if (bean instanceof Prices) {
        EVENTS.add(name + " post-processed");
      }
      return bean;
    }
  }

  @Import({Recorder.class, FactoriesOfUnknownType.Definitions.class})
  static class FactoriesOfUnknownType {
    @Bean
    static Prices prices() {
      return new Prices();
    }

    static class Definitions implements ImportBeanDefinitionRegistrar {
      @Override
      public void registerBeanDefinitions(AnnotationMetadata source, BeanDefinitionRegistry all) {
        all.registerBeanDefinition("client", ClientFactory.definition().getBeanDefinition());
        all.registerBeanDefinition(
            "label",
            BeanDefinitionBuilder.genericBeanDefinition(MethodInvokingFactoryBean.class)
                .addPropertyReference("targetObject", "prices")
                .addPropertyValue("targetMethod", "label")
                .getBeanDefinition());
      }
    }
  }

  /** Spring checks the type of a primary bean even for an argument that it resolves by name. */
  @Import({Recorder.class, PrimaryFactoryOfUnknownType.Definitions.class})
  static class PrimaryFactoryOfUnknownType {
    static class Definitions implements ImportBeanDefinitionRegistrar {
      @Override
      public void registerBeanDefinitions(AnnotationMetadata source, BeanDefinitionRegistry all) {
        all.registerBeanDefinition(
            "client", ClientFactory.definition().setPrimary(true).getBeanDefinition());
      }
    }
  }

  static class AdvisorWithDependency {
    @Bean
    static Prices prices() {
      return new Prices();
    }

    @Bean
    static Advisor audit(Prices prices) {
      NameMatchMethodPointcut labels = new NameMatchMethodPointcut().addMethodName("label");
      return new DefaultPointcutAdvisor(labels, (MethodInterceptor) call -> prices.currency);
    }
  }

  @ConfigurationProperties("shop")
  record Shop(String currency) {}

  @EnableConfigurationProperties(Shop.class)
  static class PostProcessorWithProperties {
    @Bean
    static Recorder recorder(Shop shop) {
      EVENTS.add("post-processor received " + shop);
      return new Recorder();
    }
  }

  @ConfigurationProperties("unset")
  record Unset(String name) {}

  @EnableConfigurationProperties(Unset.class)
  static class OwnBindHandler {
    @Bean
    @Order(0)
    static ConfigurationPropertiesBindHandlerAdvisor defaults() {
      return parent ->
          new AbstractBindHandler(parent) {
            @Override
            public Object onCreate(
                ConfigurationPropertyName name,
                Bindable<?> target,
                BindContext context,
                Object created) {
              if (created instanceof Unset) {
                EVENTS.add("handler saw " + created);
              }
              return created;
            }
          };
    }
  }

  static class LazyBeans {
    @Bean
    static Prices prices() {
      return new Prices();
    }

    @Bean
    @Lazy
    static Prices lazyPrices() {
      return new Prices();
    }

    @Bean
    @Scope("prototype")
    static Prices prototypePrices() {
      return new Prices();
    }

    @Bean
    @Lazy
    static FactoryBean<List<Object>> lazyFactory() {
      EVENTS.add("lazy factory created");
      return new ListFactoryBean();
    }
  }

  @EnableAutoConfiguration
  @Import(LazyBeans.class)
  static class WholeApplication {}

  static class ProxyWithLazyAdvice {
    @Bean
    @Lazy
    static MethodInterceptor advice() {
      return call -> call.proceed();
    }

    @Bean
    static Runnable job(BeanFactory beans) {
      DefaultBeanFactoryPointcutAdvisor advisor = new DefaultBeanFactoryPointcutAdvisor();
      advisor.setPointcut(Pointcut.TRUE);
      advisor.setAdviceBeanName("advice");
      advisor.setBeanFactory(beans);
      ProxyFactory proxy = new ProxyFactory((Runnable) () -> {});
      proxy.addAdvisor(advisor);
      EVENTS.add("job created");
      return (Runnable) proxy.getProxy();
    }
  }

  /** The scope is not active at startup, so any call to the proxy fails. */
  static class ScopedTransactionManager {
    @Bean
    @Scope(scopeName = "tenant", proxyMode = ScopedProxyMode.INTERFACES)
    static JdbcTransactionManager transactionManager() {
      return new JdbcTransactionManager(new SimpleDriverDataSource());
    }

    @Bean
    static Prices prices(PlatformTransactionManager transactionManager) {
      return new Prices();
    }
  }
}
