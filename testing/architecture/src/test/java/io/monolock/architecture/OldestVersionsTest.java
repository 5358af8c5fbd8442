// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import static io.monolock.architecture.ConsumerProjects.OLDEST_LETTUCE;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Builds one consumer project with the oldest supported release of every library. */
@Tag("thorough")
class OldestVersionsTest {

  /** Spring Boot 3.5.0 brings Spring Integration 6.5.0 and Micrometer 1.15.0. */
  @Test
  void springBootServicePassesItsTests() throws Exception {
    ConsumerProjects.ofThisBuild("consumers-of-jars")
        .verifyWithBoot(
            "spring",
            "3.5.0",
            OLDEST_LETTUCE,
            "-Dreactor-bom.version=2024.0.0",
            "-Dkotlin-coroutines.version=1.7.0",
            "-Dshedlock.version=7.0.0");
  }
}
