// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisURI;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.junit.jupiter.Container;
import org.testcontainers.junit.jupiter.Testcontainers;

/** Runs the container tests on the Valkey image. Skipped without Docker. */
@Testcontainers(disabledWithoutDocker = true)
class ValkeyContainerTest extends ContainerTestBase {

  @Container private static final GenericContainer<?> SERVER = container("valkey/valkey:9");

  @Override
  RedisURI uri() {
    return uriOf(SERVER);
  }
}
