// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisURI;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.junit.jupiter.Container;
import org.testcontainers.junit.jupiter.Testcontainers;

/** Runs the container tests on the Redis image. Skipped without Docker or the image. */
@Testcontainers
class RedisContainerTest extends ContainerTestBase {

  @RegisterExtension static final RequiredImage IMAGE = new RequiredImage("redis:8");

  @Container private static final GenericContainer<?> SERVER = container(IMAGE.name());

  @Override
  RedisURI uri() {
    return uriOf(SERVER);
  }
}
