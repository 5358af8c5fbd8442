// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.blocking.BlockingLock;
import io.monolock.spring.Locked;
import jakarta.annotation.PostConstruct;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.aspectj.lang.annotation.Aspect;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.mockito.Mockito;
import org.springframework.aop.framework.autoproxy.DefaultAdvisorAutoProxyCreator;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationListener;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Scope;
import org.springframework.context.annotation.ScopedProxyMode;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.core.Ordered;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.config.ScheduledTaskHolder;

/** Beans that Spring would call without their proxy. */
class ProxyBypassTest {

  private final ApplicationContextRunner runner =
      Startups.runner().withAllowCircularReferences(true).withUserConfiguration(Scheduling.class);

  @EnableScheduling
  static class Scheduling {}

  static class Recorder {
    private final List<Boolean> locked = new ArrayList<>();

    void recordRun() {
      locked.add(BlockingLock.current().isPresent());
    }

    List<Boolean> runs() {
      return locked;
    }
  }

  static class Job extends Recorder {
    @Scheduled(initialDelayString = "1d")
    @Locked(key = "job")
    public void send() {
      recordRun();
    }
  }

  static class SelfInjected extends Job {
    @Autowired SelfInjected self;
  }

  static class InCycle extends Job {
    @Autowired Mailer mailer;
  }

  static class Mailer {
    @Autowired Job job;
  }

  static class WithPrivateInitializer extends SelfInjected {
    @PostConstruct
    private void initialize() {}
  }

  static class WithPrivateJob extends SelfInjected {
    @Scheduled(initialDelayString = "1d")
    @SuppressWarnings("UnusedMethod")
    private void clean() {}
  }

  static class WithFinalJob extends SelfInjected {
    @Scheduled(initialDelayString = "1d")
    final void clean() {}
  }

  static class JobOutsideInterface extends Job implements Runnable {
    @Autowired Runnable self;

    @Override
    public void run() {}
  }

  static class Handler extends Recorder implements Runnable {
    @Autowired Handler self;

    @Override
    @Locked(key = "job")
    public void run() {
      recordRun();
    }
  }

  record Handlers(List<Runnable> found) implements BeanPostProcessor {
    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
      if (bean instanceof Handler handler) {
        found.add(handler);
      }
      return bean;
    }
  }

  static class Listener extends Recorder implements ApplicationListener<ContextRefreshedEvent> {
    @Autowired Listener self;

    @Override
    @Locked(key = "job")
    public void onApplicationEvent(ContextRefreshedEvent event) {
      recordRun();
    }

    @EventListener(ContextRefreshedEvent.class)
    @Locked(key = "job")
    void onRefresh() {
      recordRun();
    }
  }

  record NeedsJob(Job job) implements BeanPostProcessor {}

  record NeedsJobEarly(Job job) implements BeanPostProcessor, Ordered {
    @Override
    public int getOrder() {
      return 0;
    }
  }

  interface Sender {
    @Locked(key = "job")
    void send();
  }

  static class Base {
    public void send() {}
  }

  static class InheritingSender extends Base implements Sender {}

  @Aspect
  static class AspectJob extends Job {}

  @Scope(scopeName = "prototype", proxyMode = ScopedProxyMode.TARGET_CLASS)
  static class ScopedJob extends Job {}

  static class Decorator implements BeanPostProcessor {
    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
      return bean instanceof Job job
          ? new Job() {
            @Override
            public void send() {
              job.send();
            }
          }
          : bean;
    }
  }

  @ParameterizedTest
  @ValueSource(classes = {SelfInjected.class, InCycle.class, WithPrivateInitializer.class})
  void jobInCircularDependencyRunsUnderLock(Class<?> job) {
    runner
        .withBean(job)
        .withBean(Mailer.class)
        .run(
            context -> {
              context
                  .getBean(ScheduledTaskHolder.class)
                  .getScheduledTasks()
                  .forEach(task -> task.getTask().getRunnable().run());
              assertThat(context.getBean(Job.class).runs()).containsExactly(true);
            });
  }

  @Test
  void postProcessorReceivesProxyOfBeanInCycle() {
    Handlers handlers = new Handlers(new ArrayList<>());
    runner
        .withBean(Handlers.class, () -> handlers)
        .withBean(Handler.class)
        .run(
            context -> {
              handlers.found().forEach(Runnable::run);
              assertThat(context.getBean(Handler.class).runs()).containsExactly(true);
            });
  }

  @Test
  void eventListenersInCycleRunOnceUnderLock() {
    runner
        .withBean(Listener.class)
        .run(
            context ->
                assertThat(context.getBean(Listener.class).runs()).containsExactly(true, true));
  }

  @ParameterizedTest
  @ValueSource(classes = {WithPrivateJob.class, WithFinalJob.class, JobOutsideInterface.class})
  void cycleIsRefusedIfProxyCannotRunAllJobs(Class<?> job) {
    assertRefused(
        runner.withPropertyValues("spring.aop.proxy-target-class=false").withBean(job),
        "Break the cycle");
  }

  @Test
  void cycleRequiredByPostProcessorIsRefused() {
    assertRefused(runner.withBean(SelfInjected.class).withBean(NeedsJob.class), "Break the cycle");
  }

  @Test
  void cycleWithSecondProxyCreatorIsRefused() {
    assertRefused(
        runner
            .withBean(SelfInjected.class)
            .withBean(
                DefaultAdvisorAutoProxyCreator.class,
                () -> {
                  var creator = new DefaultAdvisorAutoProxyCreator();
                  creator.setProxyTargetClass(true);
                  return creator;
                }),
        "Break the cycle");
  }

  @Test
  void beanCreatedBeforeProxyCreatorIsRefused() {
    assertRefused(runner.withBean(Job.class).withBean(NeedsJobEarly.class), "ObjectProvider");
  }

  @Test
  void implementationInheritedFromOutsideInterfaceIsRefused() {
    assertRefused(runner.withBean(InheritingSender.class), "Override the method");
  }

  @Test
  void aspectIsRefused() {
    assertRefused(runner.withBean(AspectJob.class), "move the method");
  }

  @Test
  void registeredSingletonIsRefused() {
    assertRefused(withSingleton(new Job()), "registerSingleton");
  }

  @Test
  void beanOfParentContextWithoutAutoConfigurationIsRefused() {
    new ApplicationContextRunner()
        .withBean(Job.class)
        .run(parent -> assertRefused(runner.withParent(parent), "Enable auto-configuration"));
  }

  @Test
  void proxiedBeansAndMocksStart() {
    Stream.of(
            runner.withBean(Job.class).withBean(NeedsJob.class),
            runner.withBean(Job.class).withBean(Decorator.class),
            runner.withUserConfiguration(ScopedJob.class),
            withSingleton(Mockito.mock(Job.class)))
        .forEach(application -> application.run(context -> assertThat(context).hasNotFailed()));
  }

  @Test
  void childContextWithoutAutoConfigurationIsRefused() {
    runner.run(
        parent ->
            assertRefused(
                new ApplicationContextRunner().withParent(parent).withBean(Job.class),
                "Enable auto-configuration"));
  }

  static class LazyCycle extends Job {
    @Autowired @Lazy LazyCycle self;

    @Scheduled(initialDelayString = "1d")
    final void clean() {}
  }

  record NeedsJobLater(ObjectProvider<Job> job) implements BeanPostProcessor, Ordered {
    @Override
    public int getOrder() {
      return 0;
    }
  }

  @Test
  void jobRunsUnderLockOnceTheAdviceIsFollowed() {
    Stream.of(
            runner.withBean(LazyCycle.class),
            runner.withBean(Job.class).withBean(NeedsJobLater.class),
            runner.withBean(Job.class))
        .forEach(
            application ->
                application.run(
                    context -> {
                      context
                          .getBean(ScheduledTaskHolder.class)
                          .getScheduledTasks()
                          .forEach(task -> task.getTask().getRunnable().run());
                      assertThat(context.getBean(Job.class).runs()).containsExactly(true);
                    }));
  }

  static class OverridingSender extends Base implements Sender {
    @Override
    public void send() {
      assertThat(BlockingLock.current()).isPresent();
    }
  }

  @Test
  void overrideOfInheritedImplementationIsLocked() {
    runner.withBean(OverridingSender.class).run(context -> context.getBean(Sender.class).send());
  }

  @EventListener(ContextRefreshedEvent.class)
  @Retention(RetentionPolicy.RUNTIME)
  @interface RefreshListener {}

  static class ComposedListener extends Recorder {
    @Autowired ComposedListener self;

    @RefreshListener
    @Locked(key = "job")
    void onRefresh() {
      recordRun();
    }

    @Scheduled(initialDelayString = "1d")
    final void clean() {}
  }

  @Test
  void composedEventListenerInCycleRunsUnderLock() {
    runner
        .withBean(ComposedListener.class)
        .run(
            context ->
                assertThat(context.getBean(ComposedListener.class).runs()).containsExactly(true));
  }

  private ApplicationContextRunner withSingleton(Job job) {
    return runner.withInitializer(
        context -> context.getBeanFactory().registerSingleton("job", job));
  }

  private static void assertRefused(ApplicationContextRunner application, String fix) {
    assertThat(Startups.refusals(application))
        .containsOnlyOnce("without the lock")
        .contains(".send()", fix);
  }
}
