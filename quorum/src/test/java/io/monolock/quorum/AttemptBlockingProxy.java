// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.test.CommandProxy;
import io.monolock.test.RedisServer;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * A proxy to a member that can block a waiter's attempts without delaying other commands. This
 * works because attempts use a separate, tracked connection.
 */
final class AttemptBlockingProxy implements AutoCloseable {

  private static final int TIMEOUT_SECONDS = 30;

  private final String key;
  private final CountDownLatch passed = new CountDownLatch(1);
  private final CountDownLatch held = new CountDownLatch(1);
  private final CountDownLatch resume = new CountDownLatch(1);
  private final CommandProxy proxy;
  private volatile boolean holding;

  AttemptBlockingProxy(RedisServer member, String key) {
    this.key = key;
    this.proxy = CommandProxy.before(member, this::ruleForConnection);
  }

  String uri() {
    return proxy.uri();
  }

  /** Waits until an attempt has passed through, as all do initially. */
  void awaitPassed() {
    await(passed, "an attempt that passes");
  }

  /** Blocks all further attempts. */
  void hold() {
    holding = true;
  }

  /** Waits until an attempt is blocked. */
  void awaitHeld() {
    await(held, "a blocked attempt");
  }

  /** Lets all attempts through. */
  void resume() {
    resume.countDown();
  }

  @Override
  public void close() {
    resume();
    proxy.close();
  }

  private CommandProxy.Rule ruleForConnection() {
    AtomicBoolean isTracked = new AtomicBoolean();
    return command -> {
      if (command.contains("TRACKING")) {
        isTracked.set(true);
      } else if (isTracked.get() && command.contains(key)) {
        attempt();
      }
      return Optional.empty();
    };
  }

  private void attempt() {
    if (holding) {
      held.countDown();
      await(resume, "the call of resume()");
    } else {
      passed.countDown();
    }
  }

  private static void await(CountDownLatch latch, String description) {
    try {
      assertThat(latch.await(TIMEOUT_SECONDS, TimeUnit.SECONDS)).as(description).isTrue();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
