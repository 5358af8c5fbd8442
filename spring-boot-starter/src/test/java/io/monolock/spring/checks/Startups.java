// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.aop.LockedAutoConfiguration;
import io.monolock.spring.checks.refusal.StartupRefusedException;
import java.util.List;
import java.util.regex.Pattern;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.logging.LogLevel;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;

/** Starts applications and reads their refusals. */
final class Startups {

  private static final Pattern METHOD = Pattern.compile("(?m)^@Locked on \\S+\\.(\\w+)\\(");
  private static final Pattern SELF_CALL = Pattern.compile(METHOD + ".* from (.*), because");

  private Startups() {}

  static ApplicationContextRunner runner() {
    return new ApplicationContextRunner()
        .withPropertyValues("monolock.store=memory")
        .withConfiguration(
            AutoConfigurations.of(
                AopAutoConfiguration.class,
                LockedAutoConfiguration.class,
                MonolockAutoConfiguration.class));
  }

  /** Returns the refusals, one per line, or an empty string if the application starts. */
  static String refusals(ApplicationContextRunner application) {
    StringBuilder message = new StringBuilder();
    application.run(
        context -> {
          if (context.getStartupFailure() != null) {
            assertThat(context).getFailure().isInstanceOf(StartupRefusedException.class);
            message.append(context.getStartupFailure().getMessage());
          }
        });
    return message.toString();
  }

  static List<String> methodsIn(String refusals) {
    return METHOD.matcher(refusals).results().map(found -> found.group(1)).toList();
  }

  /** Returns each refused call on {@code this} as "locked method: callers". */
  static List<String> selfCalls(Class<?> bean, CapturedOutput output) {
    // A bean with unreadable bytecode would start too.
    LoggingSystem.get(bean.getClassLoader()).setLogLevel(SelfCalls.class.getName(), LogLevel.DEBUG);
    String refusals = refusals(runner().withBean(bean));
    assertThat(output.getAll()).doesNotContain("Cannot read the bytecode");
    List<String> calls =
        SELF_CALL
            .matcher(refusals)
            .results()
            .map(found -> found.group(1) + ": " + found.group(2))
            .toList();
    assertThat(refusals.lines()).hasSameSizeAs(calls);
    return calls;
  }
}
