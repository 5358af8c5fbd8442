// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.jobs;

import io.monolock.blocking.BlockingLock;
import io.monolock.blocking.BlockingLocker.Body;
import io.monolock.reactor.internal.JobRun;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/** Takes the steps of a {@link JobRun} on the thread of a plain method, which blocks anyway. */
public final class JobSteps {

  /** Runs a body under the job's lock. */
  public interface Locking {
    /** Returns the body's result. */
    Optional<Object> run(Body<Optional<Object>, Throwable> body) throws Throwable;
  }

  private JobSteps() {}

  /** Makes one attempt, and returns nothing if the trigger is skipped. */
  public static Optional<Object> attempt(
      JobRun run, Locking lock, Body<Optional<Object>, Throwable> work) throws Throwable {
    while (true) {
      try {
        return await(run.admit()) ? lock.run(held -> underLock(run, held, work)) : Optional.empty();
      } catch (Throwable error) {
        finish(run.end(error));
        if (run.hasStarted() || Thread.currentThread().isInterrupted()) {
          throw error;
        }
        if (!await(run.recover(error))) {
          return Optional.empty();
        }
      }
    }
  }

  private static Optional<Object> underLock(
      JobRun run, BlockingLock lock, Body<Optional<Object>, Throwable> work) throws Throwable {
    if (!await(run.begin().contextWrite(lock.context()))) {
      return Optional.empty();
    }
    try {
      Optional<Object> result = work.run(lock);
      finish(run.end(result.map(JobSteps::failureOf).orElse(null)));
      return result;
    } catch (Throwable error) {
      finish(run.end(error));
      throw error;
    }
  }

  /** An {@code @Async} method can return its failure in a future. */
  private static @Nullable Throwable failureOf(Object result) {
    return result instanceof CompletableFuture<?> future
        ? future.handle((value, error) -> error).getNow(null)
        : null;
  }

  /** Waits for a step that is short and never fails, even if the thread is interrupted. */
  static void finish(Mono<Void> step) {
    step.toFuture().join();
  }

  /** An interrupt, as at shutdown, ends the wait. */
  private static boolean await(Mono<Boolean> step) throws Throwable {
    CompletableFuture<@Nullable Boolean> result = step.toFuture();
    try {
      return Objects.requireNonNull(result.get());
    } catch (ExecutionException e) {
      throw Objects.requireNonNull(e.getCause());
    } catch (InterruptedException e) {
      result.cancel(false);
      Thread.currentThread().interrupt();
      throw new CancellationException("The job was interrupted before it started");
    }
  }
}
