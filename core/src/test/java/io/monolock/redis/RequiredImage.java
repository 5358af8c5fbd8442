// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.testcontainers.DockerClientFactory;
import org.testcontainers.images.RemoteDockerImage;
import org.testcontainers.utility.DockerImageName;

/**
 * Skips a test class if Docker cannot provide an image in time. Testcontainers would retry for
 * minutes, also for the image of its own cleanup container.
 */
final class RequiredImage implements ExecutionCondition {

  private static final int PULL_SECONDS = 30;

  private final String name;

  /** Kept, because JUnit evaluates a condition again for each test. */
  private ConditionEvaluationResult result;

  RequiredImage(String name) {
    this.name = name;
  }

  String name() {
    return name;
  }

  @Override
  public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
    if (result == null) {
      result =
          CompletableFuture.supplyAsync(this::pull, RequiredImage::startDaemon)
              .completeOnTimeout(
                  unavailable("not pulled within " + PULL_SECONDS + " s"),
                  PULL_SECONDS,
                  TimeUnit.SECONDS)
              .join();
    }
    return result;
  }

  private ConditionEvaluationResult pull() {
    try {
      if (!DockerClientFactory.instance().isDockerAvailable()) {
        return ConditionEvaluationResult.disabled("Docker is not available");
      }
      return ConditionEvaluationResult.enabled(
          new RemoteDockerImage(DockerImageName.parse(name)).get());
    } catch (RuntimeException e) {
      return unavailable(
          Stream.<Throwable>iterate(e, Objects::nonNull, Throwable::getCause)
              .map(Throwable::getMessage)
              .collect(Collectors.joining(": ")));
    }
  }

  private ConditionEvaluationResult unavailable(String reason) {
    return ConditionEvaluationResult.disabled(
        "The image " + name + " or Testcontainers' own image is unavailable: " + reason);
  }

  /** A pull cannot be interrupted, and must not keep the JVM running. */
  private static void startDaemon(Runnable task) {
    Thread thread = new Thread(task, "image-pull");
    thread.setDaemon(true);
    thread.start();
  }
}
