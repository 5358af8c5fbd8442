// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.blocking.BlockingLock;
import io.monolock.spring.Locked;
import jakarta.annotation.PostConstruct;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.aspectj.lang.annotation.Aspect;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.mockito.Mockito;
import org.springframework.aop.framework.autoproxy.DefaultAdvisorAutoProxyCreator;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationListener;
import org.springframework.context.annotation.Scope;
import org.springframework.context.annotation.ScopedProxyMode;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.core.Ordered;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.config.ScheduledTaskHolder;

/** Beans that Spring would call without their proxy. */
@ExtendWith(OutputCaptureExtension.class)
class ProxyBypassTest {

  private static final String WARNING = "without the lock";

  private final ApplicationContextRunner runner =
      Runners.withLockedSupport()
          .withPropertyValues("monolock.store=memory")
          .withAllowCircularReferences(true)
          .withUserConfiguration(Scheduling.class);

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
  void jobInCircularDependencyRunsUnderLock(Class<?> job, CapturedOutput log) {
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
    assertThat(log).doesNotContain(WARNING);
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
  void cycleIsReportedIfProxyCannotRunAllJobs(Class<?> job, CapturedOutput log) {
    assertWarns(
        runner.withPropertyValues("spring.aop.proxy-target-class=false").withBean(job),
        log,
        "Break the cycle");
  }

  @Test
  void cycleRequiredByPostProcessorIsReported(CapturedOutput log) {
    assertWarns(
        runner.withBean(SelfInjected.class).withBean(NeedsJob.class), log, "Break the cycle");
  }

  @Test
  void cycleWithSecondProxyCreatorIsReported(CapturedOutput log) {
    assertWarns(
        runner
            .withBean(SelfInjected.class)
            .withBean(
                DefaultAdvisorAutoProxyCreator.class,
                () -> {
                  var creator = new DefaultAdvisorAutoProxyCreator();
                  creator.setProxyTargetClass(true);
                  return creator;
                }),
        log,
        "Break the cycle");
  }

  @Test
  void beanCreatedBeforeProxyCreatorIsReported(CapturedOutput log) {
    assertWarns(runner.withBean(Job.class).withBean(NeedsJobEarly.class), log, "ObjectProvider");
  }

  @Test
  void implementationInheritedFromOutsideInterfaceIsReported(CapturedOutput log) {
    assertWarns(runner.withBean(InheritingSender.class), log, "Override it");
  }

  @Test
  void aspectIsReported(CapturedOutput log) {
    assertWarns(runner.withBean(AspectJob.class), log, "move the method");
  }

  @Test
  void registeredSingletonIsReported(CapturedOutput log) {
    assertWarns(withSingleton(new Job()), log, "registerSingleton");
  }

  @Test
  void beanOfParentContextWithoutAutoConfigurationIsReported(CapturedOutput log) {
    new ApplicationContextRunner()
        .withBean(Job.class)
        .run(parent -> assertWarns(runner.withParent(parent), log, "Enable auto-configuration"));
  }

  @Test
  void proxiedBeansAndMocksAreNotReported(CapturedOutput log) {
    Stream.of(
            runner.withBean(Job.class).withBean(NeedsJob.class),
            runner.withBean(Job.class).withBean(Decorator.class),
            runner.withUserConfiguration(ScopedJob.class),
            withSingleton(Mockito.mock(Job.class)))
        .forEach(application -> application.run(context -> assertThat(context).hasNotFailed()));
    assertThat(log).doesNotContain(WARNING);
  }

  private ApplicationContextRunner withSingleton(Job job) {
    return runner.withInitializer(
        context -> context.getBeanFactory().registerSingleton("job", job));
  }

  private static void assertWarns(
      ApplicationContextRunner application, CapturedOutput log, String remedy) {
    // A second event must not repeat the warning.
    application.run(
        context ->
            context.publishEvent(new ContextRefreshedEvent(context.getSourceApplicationContext())));
    assertThat(log).containsOnlyOnce(WARNING).contains(".send()", remedy);
  }
}
