// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockNotAcquiredException;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLock;
import io.monolock.spring.Locked;
import jakarta.annotation.PostConstruct;
import java.net.URL;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.framework.AopContext;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.core.OverridingClassLoader;
import org.springframework.core.convert.converter.Converter;
import org.springframework.scheduling.annotation.Scheduled;
import reactor.core.publisher.Mono;

/** The warning about a locked method that its own bean calls on {@code this}. */
@ExtendWith(OutputCaptureExtension.class)
@SuppressWarnings("unused") // The beans are only read.
class SelfCallsTest {

  private final ApplicationContextRunner runner =
      Runners.withLockedSupport().withPropertyValues("monolock.store=memory");

  public static class Job {
    public void trigger() {
      run();
    }

    @Locked(key = "k")
    public void run() {}
  }

  @Test
  void warningNamesMethodCallerAndFix(CapturedOutput output) {
    assertThat(SelfCallWarnings.of(Job.class, output)).containsExactly("run: Job.trigger()");
    assertThat(output.getAll()).contains("without the lock", "another bean");
  }

  static class Routes {
    final List<Runnable> tasks = new ArrayList<>();

    Routes() {
      tasks.add(this::registered);
    }

    @PostConstruct
    private void init() {
      initial();
    }

    void withLambda() {
      tasks.add(() -> tasks.add(() -> inLambda()));
    }

    void withAnonymousClass() {
      tasks.add(
          new Runnable() {
            @Override
            public void run() {
              inAnonymousClass();
            }
          });
    }

    @Scheduled(cron = "-")
    void withHelper() {
      helper();
    }

    private void helper() {
      inHelper();
    }

    void withArguments(Routes other, long id, int[] counts) {
      Routes bean = this;
      try {
        bean.computed(id * counts[0]++ > 2.5 ? id << 2 : -id, other, switchOn(counts.length));
      } catch (IllegalStateException e) {
        inHandler();
      }
    }

    private static double switchOn(int count) {
      return switch (count) {
        case 0 -> 1.5;
        default -> count;
      };
    }

    @Locked(key = "k")
    void registered() {}

    @Locked(key = "k")
    void initial() {}

    @Locked(key = "k")
    void inLambda() {}

    @Locked(key = "k")
    void inAnonymousClass() {}

    @Locked(key = "k")
    void inHelper() {
      withHelper(); // Locked code shares the job and its helper.
    }

    @Locked(key = "k")
    void computed(long id, Routes other, double share) {}

    @Locked(key = "k")
    void inHandler() {}
  }

  @Test
  void indirectCallsAreFound(CapturedOutput output) {
    assertThat(SelfCallWarnings.of(Routes.class, output))
        .containsExactlyInAnyOrder(
            "registered: the constructor of Routes",
            "initial: Routes.init()",
            "inLambda: Routes.withLambda()",
            "inAnonymousClass: Routes.withAnonymousClass()",
            "inHelper: Routes.withHelper() via Routes.helper()",
            "computed: Routes.withArguments()",
            "inHandler: Routes.withArguments()");
  }

  interface Polling {
    default void poll() {
      fetch();
    }

    void fetch();
  }

  abstract static class Template<T> implements Polling {
    public void execute(T item) {
      process(item);
    }

    protected abstract void process(T item);

    @Locked(key = "k")
    public void inherited() {}
  }

  static class Concrete extends Template<String> {
    @Override
    @Locked(key = "k")
    protected void process(String item) {}

    @Override
    @Locked(key = "k")
    public void fetch() {}

    void onThis() {
      inherited();
    }

    void onSuper() {
      super.inherited();
    }
  }

  @Test
  void inheritedAndTemplateMethodsAreFound(CapturedOutput output) {
    assertThat(SelfCallWarnings.of(Concrete.class, output))
        .containsExactlyInAnyOrder(
            "process: Template.execute()",
            "fetch: Polling.poll()",
            "inherited: Concrete.onSuper() or Concrete.onThis()");
  }

  abstract static class Steps extends ThreadLocal<String> {
    public final void execute() {
      step();
    }

    protected void step() {
      work();
    }

    @Override
    protected String initialValue() {
      work();
      return "";
    }

    abstract void work();
  }

  static class Worker extends Steps {
    @Override
    @Locked(key = "k")
    void work() {}
  }

  @Test
  void inheritedHooksOfFinalAndLibraryMethodsAreFound(CapturedOutput output) {
    assertThat(SelfCallWarnings.of(Worker.class, output))
        .containsExactly("work: Steps.initialValue() or Steps.step()");
  }

  static class OtherReceivers {
    OtherReceivers receiver;

    Runnable viaField() {
      receiver.run(this);
      return new Runnable() {
        @Override
        public void run() {
          receiver.run(OtherReceivers.this);
        }
      };
    }

    Consumer<OtherReceivers> viaParameter(OtherReceivers other) {
      other.run(this);
      List.of(other).forEach(each -> each.run(this));
      return other::run;
    }

    void viaCurrentProxy() {
      ((OtherReceivers) AopContext.currentProxy()).run(this);
    }

    void viaProxyIfThereIsOne() {
      (receiver == null ? this : receiver).run(this);
      (receiver != null ? receiver : this).run(this);
      OtherReceivers target = this;
      if (receiver != null) {
        target = receiver;
      }
      target.run(this);
    }

    void overload() {
      run("not locked");
    }

    void run(String text) {}

    @Locked(key = "k")
    void run(OtherReceivers caller) {}
  }

  abstract static class Hooks<T> {
    protected abstract void hook(T item);

    protected void unused() {
      inner();
    }

    abstract void inner();
  }

  static class OnlyUnderLock extends Hooks<String> {
    ReactiveLocker locker;
    Lock view;

    @Locked(key = "k", fallback = "busy")
    public void outer() {
      inner();
      privateHelper();
      publicHelper();
      hook("");
      Mono.fromRunnable(this::inner).block();
    }

    public void busy(LockNotAcquiredException busy) {
      inner();
      privateHelper();
    }

    public Mono<Void> withLockInCode() {
      return underLock(this::inner);
    }

    private Mono<Void> underLock(Runnable work) {
      return locker.withLock("k", Mono.fromRunnable(work));
    }

    private void privateHelper() {
      inner();
    }

    public void publicHelper() {
      inner();
    }

    @Override
    protected void hook(String item) {
      inner();
    }

    public void withLockView() {
      view.lock();
      try {
        inner();
      } finally {
        view.unlock();
      }
    }

    private void neverCalled() {
      inner();
    }

    @Override
    @Locked(key = "inner")
    public void inner() {}
  }

  static class LockedTemplate extends Concrete {
    @Override
    @Locked(key = "k")
    public void execute(String item) {
      super.execute(item);
    }

    @Override
    public void poll() {}

    @Override
    void onThis() {
      super.execute("not locked in the superclass, but it calls a locked method");
    }

    @Override
    void onSuper() {}
  }

  /** Has bridges, and inherits methods such as {@code andThen} that call the locked ones. */
  @SuppressWarnings("overloads") // both interfaces have andThen
  static class Generic implements Consumer<String>, Supplier<String>, Converter<String, String> {
    @Override
    @Locked(key = "k")
    public void accept(String text) {}

    @Override
    @Locked(key = "k")
    public String get() {
      return "";
    }

    @Override
    @Locked(key = "k")
    public String convert(String text) {
      return text;
    }
  }

  @ParameterizedTest
  @ValueSource(classes = {OtherReceivers.class, OnlyUnderLock.class, Generic.class})
  void correctBeanGetsNoWarning(Class<?> bean, CapturedOutput output) {
    assertThat(SelfCallWarnings.of(bean, output)).isEmpty();
  }

  @Test
  void overriddenMethodCountsOnlyWhereItIsCalledWithSuper(CapturedOutput output) {
    assertThat(SelfCallWarnings.of(LockedTemplate.class, output))
        .containsExactly("process: Template.execute()");
  }

  static class FinalTemplate {
    public final String execute() {
      return step();
    }

    @Locked(key = "k")
    protected String step() {
      return BlockingLock.current().toString();
    }
  }

  @Test
  void finalMethodRunsOnProxyAndGetsNoWarning(CapturedOutput output) {
    assertThat(SelfCallWarnings.of(FinalTemplate.class, output)).isEmpty();
    runner
        .withBean(FinalTemplate.class)
        .run(context -> assertThat(context.getBean(FinalTemplate.class).execute()).contains("[k]"));
  }

  @Test
  void classWithoutBytecodeStartsWithoutWarning(CapturedOutput output) throws Exception {
    ClassLoader loader =
        new OverridingClassLoader(getClass().getClassLoader()) {
          @Override
          protected boolean isEligibleForOverriding(String name) {
            return name.startsWith(SelfCallsTest.class.getName());
          }

          @Override
          public URL getResource(String name) {
            return null;
          }
        };

    runner
        .withClassLoader(loader)
        .withBean(loader.loadClass(Job.class.getName()))
        .run(context -> assertThat(context).hasNotFailed());

    assertThat(output.getAll()).doesNotContain("Job.trigger");
  }
}
