// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

import io.monolock.LockNotAcquiredException;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLock;
import io.monolock.spring.Locked;
import jakarta.annotation.PostConstruct;
import java.net.URL;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.framework.AopContext;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.core.OverridingClassLoader;
import org.springframework.core.convert.converter.Converter;
import org.springframework.scheduling.annotation.Scheduled;
import reactor.core.publisher.Mono;

/** The refusal of a locked method that its own bean calls on {@code this}. */
@ExtendWith(OutputCaptureExtension.class)
@SuppressWarnings("unused") // The beans are only read.
class SelfCallsTest {

  private final ApplicationContextRunner runner = Startups.runner();

  public static class Job {
    public void trigger() {
      run();
    }

    @Locked(key = "k")
    public void run() {}
  }

  @Test
  void refusalNamesMethodCallerAndFix(CapturedOutput output) {
    assertThat(Startups.selfCalls(Job.class, output)).containsExactly("run: Job.trigger()");
    assertThat(Startups.refusals(runner.withBean(Job.class)))
        .contains("without the lock", "another bean", "helper without @Locked");
  }

  static class Stock {
    @Locked(keys = "'item:' + #p0")
    public String reserve(int item) {
      return BlockingLock.current().orElseThrow().reactive().keys().toString();
    }
  }

  static class WithOtherBean {
    @Autowired Stock stock;

    @Locked(keys = "'order:' + #p0")
    public String accept(int order) {
      return stock.reserve(7);
    }
  }

  static class WithHelper {
    public String preview() {
      return body();
    }

    @Locked(key = "k")
    public String run() {
      return body();
    }

    private String body() {
      return "done";
    }
  }

  @Test
  void bothFixesStart() {
    runner
        .withUserConfiguration(Stock.class, WithOtherBean.class, WithHelper.class)
        .run(
            context -> {
              assertThat(context.getBean(WithOtherBean.class).accept(1)).isEqualTo("[item:7]");
              assertThat(context.getBean(WithHelper.class).preview()).isEqualTo("done");
            });
  }

  interface Guarding {
    void run(String key, Runnable work);
  }

  static class Guard implements Guarding {
    @Override
    @Locked(keys = "#p0")
    public void run(String key, Runnable work) {
      work.run();
    }
  }

  static class UnderGuard {
    @Autowired Guarding guard;

    @Locked(keys = "'order:' + #p0")
    public void pay(int id) {}

    public void payGuarded(int id) {
      guard.run("order:" + id, () -> pay(id));
    }

    public void payUnder(Guard other, int id) {
      other.run("order:" + id, () -> pay(id));
    }
  }

  @Test
  void workThatIsPassedToALockHelperStarts() {
    runner
        .withUserConfiguration(Guard.class, UnderGuard.class)
        .run(context -> assertThat(context).hasNotFailed());
  }

  abstract static class WithLocker {
    @Autowired ObjectProvider<ReactiveLocker> locker;
  }

  static class Inheriting extends WithLocker {}

  static class Delegating implements Guarding {
    Inheriting locks;

    @Override
    public void run(String key, Runnable work) {}
  }

  @Test
  void helperThatMayLockIndirectlyOrIsUnknownStarts() {
    ApplicationContextRunner caller = runner.withBean(UnderGuard.class);

    Stream.of(
            caller.withBean(Delegating.class),
            caller.withBean(Guarding.class, () -> mock(Guarding.class)))
        .forEach(each -> each.run(context -> assertThat(context).hasNotFailed()));
  }

  static class WithoutLock implements Guarding {
    Stock unrelated;

    @Override
    public void run(String key, Runnable work) {
      work.run();
    }
  }

  @Test
  void helperThatTakesNoLockIsNoExcuse() {
    assertThat(Startups.refusals(runner.withUserConfiguration(WithoutLock.class, UnderGuard.class)))
        .contains("UnderGuard.payGuarded()")
        .doesNotContain("payUnder");
  }

  static class OtherLocks {
    @Locked(keys = "'order:' + #p0")
    void order(int id) {
      item(id);
      literal();
      helper();
      twoKeys(id);
    }

    public void helper() {
      inHelper();
    }

    @Locked(keys = "#p0 + ':draft'")
    void draft(int id) {
      published(id);
    }

    @Locked(key = "k", shared = true)
    void read() {
      write();
    }

    @Locked(key = "k", permits = 3)
    void limited() {
      write();
    }

    @Locked(keys = "'item:' + #p0")
    void item(int id) {}

    @Locked(key = "${unset:report}")
    void literal() {}

    @Locked(key = "report:#{1 + 1}")
    void inHelper() {}

    @Locked(keys = "{'order:' + #p0, 'item:' + #p0}")
    void twoKeys(int id) {}

    @Locked(keys = "#p0 + ':published'")
    void published(int id) {}

    @Locked(key = "k")
    void write() {}
  }

  @Test
  void callUnderAnotherLockIsRefused(CapturedOutput output) {
    assertThat(Startups.selfCalls(OtherLocks.class, output))
        .containsExactlyInAnyOrder(
            "item: OtherLocks.order() (order locks another key)",
            "literal: OtherLocks.order() (order locks another key)",
            "inHelper: OtherLocks.helper() (order locks another key)",
            "twoKeys: OtherLocks.order() (order locks another key)",
            "published: OtherLocks.draft() (draft locks another key)",
            "write: OtherLocks.limited() (limited takes only a permit) or OtherLocks.read() (read takes only a shared lock)");
  }

  static class MaybeSameLock {
    @Locked(keys = "'item:' + 7")
    void constant() {
      item(7);
      literal();
      unknown("item:7");
      read(7);
    }

    @Locked(keys = {"'order:' + #p0", "'it' + #p1"})
    void twoKeys(int order, String rest) {
      item(7);
    }

    @Locked(keys = "#p0")
    void unknown(String key) {
      item(7);
    }

    @Locked(key = "#{'item'}:7")
    void beanExpression() {
      literal();
    }

    @Locked(key = "item:7", permits = 3, weight = 3)
    void allPermits() {
      literal();
    }

    @Locked(key = "item:7", shared = true)
    void reader() {
      read(7);
    }

    @Locked(keys = "'item:' + #p0", shared = true)
    void read(int id) {}

    @Locked(keys = "'item:' + #p0")
    void item(int id) {
      if (id > 0) {
        item(id - 1);
      }
    }

    @Locked(key = "${unset:item}:7")
    void literal() {}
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
    assertThat(Startups.selfCalls(Routes.class, output))
        .containsExactlyInAnyOrder(
            "registered: the constructor of Routes",
            "initial: Routes.init()",
            "inLambda: Routes.withLambda()",
            "inAnonymousClass: Routes.withAnonymousClass()",
            "inHelper: Routes.withHelper() via Routes.helper()",
            "computed: Routes.withArguments()",
            "inHandler: Routes.withArguments()");
  }

  public static class WithInnerClasses {
    private final Helper helper = new Helper();

    void submit(Executor executor) {
      executor.execute(new Task());
    }

    void delegate() {
      helper.write();
    }

    Handle open() {
      return new Handle();
    }

    private class Task implements Runnable {
      @Override
      public void run() {
        List.of(1).forEach(each -> inTask());
      }
    }

    private class Helper {
      void write() {
        inHelper();
      }
    }

    public class Handle {
      public void commit() {
        inHandle();
      }
    }

    @Locked(key = "k")
    void inTask() {}

    @Locked(key = "k")
    void inHelper() {}

    @Locked(key = "k")
    void inHandle() {}
  }

  @Test
  void callsFromInnerClassesAreFound(CapturedOutput output) {
    assertThat(Startups.selfCalls(WithInnerClasses.class, output))
        .containsExactlyInAnyOrder(
            "inTask: WithInnerClasses.submit()",
            "inHelper: WithInnerClasses.delegate()",
            "inHandle: WithInnerClasses.open()");
  }

  static class InnerClassesUnderLock {
    private final Runnable step = new Step();
    InnerClassesUnderLock self;
    Supplier<String> report;
    final List<Runnable> tasks = new ArrayList<>();

    @Locked(key = "k")
    void outer() {
      step.run();
      new Step().run();
      new Ledger().write();
      Mono.fromSupplier(report).block();
    }

    void preview() {
      new Ledger().read();
      tasks.add(new Step());
    }

    @PostConstruct
    void register() {
      report = new Report();
    }

    private class Report implements Supplier<String> {
      @Override
      public String get() {
        inner();
        return "";
      }
    }

    private class Step implements Runnable {
      @Override
      public void run() {
        inner();
      }
    }

    class Ledger {
      public void read() {
        self.inner();
      }

      public void write() {
        inner();
      }
    }

    @Locked(key = "k")
    void inner() {}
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
    assertThat(Startups.selfCalls(Concrete.class, output))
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
    assertThat(Startups.selfCalls(Worker.class, output))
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
    @Locked(key = "k")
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
  @ValueSource(
      classes = {
        OtherReceivers.class,
        OnlyUnderLock.class,
        MaybeSameLock.class,
        Generic.class,
        InnerClassesUnderLock.class
      })
  void correctBeanStarts(Class<?> bean, CapturedOutput output) {
    assertThat(Startups.selfCalls(bean, output)).isEmpty();
  }

  @Test
  void overriddenMethodCountsOnlyWhereItIsCalledWithSuper(CapturedOutput output) {
    assertThat(Startups.selfCalls(LockedTemplate.class, output))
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
  void finalMethodRunsOnProxyAndStarts(CapturedOutput output) {
    assertThat(Startups.selfCalls(FinalTemplate.class, output)).isEmpty();
    runner
        .withBean(FinalTemplate.class)
        .run(context -> assertThat(context.getBean(FinalTemplate.class).execute()).contains("[k]"));
  }

  @Test
  void classWithoutBytecodeStarts() throws Exception {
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
  }
}
