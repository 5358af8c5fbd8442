// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.rollout;

import static io.monolock.migration.rollout.Jobs.trigger;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.blocking.BlockingLocker;
import io.monolock.integration.MonolockLockRegistry;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.util.concurrent.locks.Lock;
import net.javacrumbs.shedlock.core.LockProvider;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.integration.transaction.PseudoTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** The adapters release inside a transaction, as the libraries that they replace do. */
@Tag("thorough")
@ExtendWith(RedisExtension.class)
class AdaptersInTransactionTest {

  @AutoClose private final Instances instances;

  AdaptersInTransactionTest(RedisServer server) {
    this.instances = new Instances(server);
  }

  private static void commit(Runnable work) {
    new TransactionTemplate(new PseudoTransactionManager())
        .executeWithoutResult(status -> work.run());
  }

  private static void lockAndUnlock(Lock lock) {
    assertThat(lock.tryLock()).isTrue();
    lock.unlock();
  }

  @Test
  void onlyDirectLockPreventsCommit() {
    instances
        .application()
        .run(
            context -> {
              LockProvider provider = context.getBean(LockProvider.class);
              Lock ofRegistry = context.getBean(MonolockLockRegistry.class).obtain("42");
              Lock direct = context.getBean(BlockingLocker.class).asLock("42");

              assertThatCode(
                      () ->
                          commit(
                              () -> {
                                trigger(provider, "report").orElseThrow().unlock();
                                lockAndUnlock(ofRegistry);
                              }))
                  .doesNotThrowAnyException();
              assertThatThrownBy(() -> commit(() -> lockAndUnlock(direct)))
                  .hasMessageContaining("cannot commit");
            });
  }
}
