// SPDX-License-Identifier: Apache-2.0
package org.example.orders;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.ReactiveLocker;
import java.time.Duration;
import java.time.Instant;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.integration.support.leader.LockRegistryLeaderInitiator;
import org.springframework.integration.support.locks.LockRegistry;

/** The integrations are auto-configured, with the Spring Integration that Spring Boot manages. */
@SpringBootTest(properties = "monolock.store=memory")
class StandardInterfacesTest {

  @Autowired private ReactiveLocker locker;
  @Autowired private LockRegistry registry;
  @Autowired private LockProvider provider;

  private boolean isLocked(String key) {
    return locker.inspect(key).blockOptional().isPresent();
  }

  @Test
  void leaderIsElected() {
    LockRegistryLeaderInitiator initiator = new LockRegistryLeaderInitiator(registry);
    initiator.start();
    await().atMost(Duration.ofMinutes(1)).until(() -> isLocked("integration:leader"));
    initiator.stop();
    await().atMost(Duration.ofMinutes(1)).until(() -> !isLocked("integration:leader"));
  }

  @Test
  void jobIsLocked() {
    var job = new LockConfiguration(Instant.now(), "report", Duration.ofHours(1), Duration.ZERO);
    SimpleLock lock = provider.lock(job).orElseThrow();
    assertThat(isLocked("job-lock:default:report")).isTrue();
    lock.unlock();
  }
}
