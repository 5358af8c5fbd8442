// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.ContextRefreshedEvent;

/**
 * Decides when the connection settings are read again: on request, after a refresh, and when
 * polling finds a change. Reading can create beans and block, so it has a thread of its own.
 */
final class RenewalSchedule implements ApplicationListener<ApplicationEvent> {

  private static final long POLL_MILLIS = 1_000;

  /** After this time, a connection proceeds with the previous settings. */
  private static final long MAX_WAIT_MILLIS = 500;

  private static final Set<String> REFRESH_EVENTS =
      Set.of(
          ContextRefreshedEvent.class.getName(),
          "org.springframework.cloud.context.environment.EnvironmentChangeEvent",
          "org.springframework.cloud.context.scope.refresh.RefreshScopeRefreshedEvent");

  private final ConfigurableApplicationContext context;
  private final BooleanSupplier hasChanged;
  private final Runnable renew;
  private final ScheduledExecutorService executor;

  /** The renewal that has not started yet. Requests share it, so a slow read builds no backlog. */
  private final AtomicReference<@Nullable CompletableFuture<Boolean>> next =
      new AtomicReference<>();

  private final AtomicBoolean refreshed = new AtomicBoolean();

  RenewalSchedule(
      ConfigurableApplicationContext context,
      ApplicationThreads threads,
      BooleanSupplier hasChanged,
      Runnable renew) {
    this.context = context;
    this.executor =
        Executors.newSingleThreadScheduledExecutor(threads.named("monolock-redis-settings"));
    this.hasChanged = hasChanged;
    this.renew = renew;
  }

  void start() {
    context.addApplicationListener(this);
    var unused =
        executor.scheduleWithFixedDelay(
            this::poll, POLL_MILLIS, POLL_MILLIS, TimeUnit.MILLISECONDS);
  }

  void stop() {
    executor.shutdown();
  }

  /** Requests a renewal, and completes with whether it has finished in time. */
  CompletableFuture<Boolean> request() {
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    CompletableFuture<Boolean> queued = next.compareAndExchange(null, done);
    if (queued != null) {
      return queued;
    }
    try {
      executor.execute(
          () -> {
            next.set(null);
            if (!executor.isShutdown()) {
              renew.run();
            }
            done.complete(true);
          });
    } catch (RejectedExecutionException stopped) {
      done.complete(false);
    }
    return done.completeOnTimeout(false, MAX_WAIT_MILLIS, TimeUnit.MILLISECONDS);
  }

  private void poll() {
    if (refreshed.getAndSet(false) || hasChanged.getAsBoolean()) {
      renew.run();
    }
  }

  @Override
  public void onApplicationEvent(ApplicationEvent event) {
    if (event instanceof ContextClosedEvent && context.equals(event.getSource())) {
      stop(); // a later read could create a scoped factory that nothing destroys
    } else if (REFRESH_EVENTS.contains(event.getClass().getName())) {
      var unused = request();
      refreshed.set(true); // a later listener may still rebind properties
    }
  }
}
