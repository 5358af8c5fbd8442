// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisURI;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.junit.jupiter.Container;
import org.testcontainers.junit.jupiter.Testcontainers;

/** Runs the container tests on the Redis image. Skipped without Docker. */
@Testcontainers(disabledWithoutDocker = true)
class RedisContainerTest extends ContainerTestBase {

  @Container private static final GenericContainer<?> SERVER = container("redis:8");

  @Override
  RedisURI uri() {
    return uriOf(SERVER);
  }
}
