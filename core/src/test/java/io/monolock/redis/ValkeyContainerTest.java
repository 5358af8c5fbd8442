// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisURI;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.junit.jupiter.Container;
import org.testcontainers.junit.jupiter.Testcontainers;

/** Runs the container tests on the Valkey image. Skipped without Docker or the image. */
@Testcontainers
class ValkeyContainerTest extends ContainerTestBase {

  @RegisterExtension static final RequiredImage IMAGE = new RequiredImage("valkey/valkey:9");

  @Container private static final GenericContainer<?> SERVER = container(IMAGE.name());

  @Override
  RedisURI uri() {
    return uriOf(SERVER);
  }
}
