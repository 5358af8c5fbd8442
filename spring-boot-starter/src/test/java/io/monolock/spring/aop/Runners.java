// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.spring.MonolockAutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

final class Runners {
  private Runners() {}

  /** Returns a context that intercepts {@code @Locked} methods. */
  static ApplicationContextRunner withLockedSupport() {
    return new ApplicationContextRunner()
        .withConfiguration(
            AutoConfigurations.of(
                AopAutoConfiguration.class,
                LockedAutoConfiguration.class,
                MonolockAutoConfiguration.class));
  }
}
