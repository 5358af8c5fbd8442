// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.handle;

import io.monolock.LockStoreException;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.lease.Release;
import io.monolock.engine.runtime.DirectMono;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.ResultSubscription;
import java.time.Duration;
import java.util.function.Predicate;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Mono;

/**
 * One subscription to {@code Lock.release}. Cancellation and the timeout end only the wait for the
 * result, not the release. Instance methods run under the engine lock.
 */
final class ReleaseSubscription extends ResultSubscription<Boolean> implements Release.Callback {

  private final Release release;
  private final Duration timeout;
  private final Predicate<Release.Result> answer;

  /** Read without the engine lock. A stale value only causes a redundant transition. */
  private boolean started;

  static Mono<Boolean> mono(
      EngineContext engine, Hold hold, Duration timeout, Predicate<Release.Result> answer) {
    return new DirectMono<>(
        subscriber -> {
          Release release = engine.lock().call(hold::prepareRelease);
          ReleaseSubscription request =
              new ReleaseSubscription(engine, release, timeout, answer, subscriber);
          try {
            subscriber.onSubscribe(request);
          } finally {
            // Subscribing releases the lock even without demand.
            if (!request.started) {
              engine.lock().run(release::start);
            }
          }
        });
  }

  private ReleaseSubscription(
      EngineContext engine,
      Release release,
      Duration timeout,
      Predicate<Release.Result> answer,
      CoreSubscriber<? super Boolean> subscriber) {
    super(engine, subscriber);
    this.release = release;
    this.timeout = timeout;
    this.answer = answer;
  }

  @Override
  protected void start() {
    release.addCallback(this);
    release.start();
    started = true;
    setTimeout(
        timeout,
        () -> {
          release.removeCallback(this);
          fail(release.currentError());
        });
  }

  @Override
  protected void onCancel() {
    release.removeCallback(this);
  }

  @Override
  public void onReleased(Release.Result result) {
    complete(answer.test(result));
  }

  @Override
  public void onReleaseFailed(LockStoreException error) {
    fail(error);
  }
}
