// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.spring.docs.Manual;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.context.LifecycleAutoConfiguration;
import org.springframework.boot.autoconfigure.context.LifecycleProperties;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

class ShutdownSettingsTest {

  @Test
  void documentedSettingRaisesPhaseTimeoutThatDrainFollows() throws IOException {
    new ApplicationContextRunner()
        .withConfiguration(
            AutoConfigurations.of(
                LifecycleAutoConfiguration.class, MonolockAutoConfiguration.class))
        .withInitializer(Manual.properties(Manual.block("spring.md", "Shutdown", "yaml")))
        .withPropertyValues("monolock.store=memory")
        .run(
            context -> {
              assertThat(context.getBean(LifecycleProperties.class).getTimeoutPerShutdownPhase())
                  .isGreaterThan(Duration.ofSeconds(30));
              assertThat(context.getBean(MonolockProperties.class).closeTimeout()).isNull();
            });
  }
}
