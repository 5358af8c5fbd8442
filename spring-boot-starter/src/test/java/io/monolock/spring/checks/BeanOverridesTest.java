// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.blocking.BlockingLock;
import io.monolock.spring.Locked;
import io.monolock.spring.test.MonolockTest;
import org.junit.jupiter.api.Test;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.test.context.bean.override.convention.TestBean;
import org.springframework.test.context.bean.override.mockito.MockitoBean;
import org.springframework.test.context.bean.override.mockito.MockitoSpyBean;

/** Spring registers most bean overrides without a proxy. */
@MonolockTest
@ContextConfiguration(
    classes = {
      BeanOverridesTest.Faked.class,
      BeanOverridesTest.Mocked.class,
      BeanOverridesTest.Spied.class
    })
class BeanOverridesTest {

  static class Service {
    @Locked(key = "k")
    public boolean isLocked() {
      return BlockingLock.current().isPresent();
    }
  }

  static class Faked extends Service {}

  static class Mocked extends Service {}

  static class Spied extends Service {}

  @TestBean Faked faked;
  @MockitoBean Mocked mocked;
  @MockitoSpyBean Spied spied;

  static Faked faked() {
    return new Faked();
  }

  @Test
  void replacedBeansStartAndOnlySpyIsLocked() {
    assertThat(faked.isLocked()).isFalse();
    assertThat(mocked.isLocked()).isFalse();
    assertThat(spied.isLocked()).isTrue();
  }
}
