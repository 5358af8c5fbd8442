// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.regex.Pattern;
import org.springframework.boot.logging.LogLevel;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.boot.test.system.CapturedOutput;

/** Starts a bean and reads the warnings about its calls on {@code this}. */
final class SelfCallWarnings {

  private static final Pattern WARNING =
      Pattern.compile("WARN.*self-call.*@Locked on \\S+\\.(\\w+)\\(.* from (.*), because");

  private SelfCallWarnings() {}

  /** Returns each warning as "locked method: callers". */
  static List<String> of(Class<?> bean, CapturedOutput output) {
    // Unreadable bytecode would be silent too.
    LoggingSystem.get(bean.getClassLoader())
        .setLogLevel("io.monolock.spring.warnings.self-call", LogLevel.DEBUG);
    Runners.withLockedSupport()
        .withPropertyValues("monolock.store=memory")
        .withBean(bean)
        .run(context -> assertThat(context).hasNotFailed());
    assertThat(output.getAll()).doesNotContain("Cannot read the bytecode");
    return WARNING
        .matcher(output.getAll())
        .results()
        .map(warning -> warning.group(1) + ": " + warning.group(2))
        .toList();
  }
}
