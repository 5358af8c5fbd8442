// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import static io.monolock.architecture.ConsumerProjects.OLDEST_LETTUCE;
import static io.monolock.architecture.ConsumerProjects.oldestKotlin;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Builds the standalone projects in {@code testing/consumers} against the release artifacts. */
@Tag("thorough")
@Tag("full")
class ConsumersTest {

  private static final String NEWEST_BOOT = "4.2.1";

  private static ConsumerProjects projects;
  private static Path reactorService;

  @BeforeAll
  static void prepare() throws Exception {
    projects = ConsumerProjects.of(Release.get());
  }

  /** {@link OldestVersionsTest} covers Spring Boot 3.5.0. */
  @ParameterizedTest
  @ValueSource(strings = {"3.5.16", "4.0.0", "4.0.10", NEWEST_BOOT})
  void springBootServicePassesItsTests(String version) throws Exception {
    projects.verifyWithBoot("spring", version);
  }

  /** These builds also cover the plain Redis starter. */
  @ParameterizedTest
  @ValueSource(strings = {"3.5.1", "4.1.0", "4.2.0"})
  void earlyPatchReleaseLinksAndLocksWithItsManagedVersions(String version) throws Exception {
    projects.verifyWithBoot(
        "spring",
        version,
        "-Dtest=LinkageTest,TwoInstancesTest",
        "-Dredis.starter=spring-boot-starter-data-redis");
  }

  @Test
  void firstBootReleaseWithoutPinIsRefusedWithTheFix() throws Exception {
    Maven maven = projects.withBoot("spring", "3.5.0").with("-Dtest=StandardInterfacesTest");

    assertThat(maven.run()).isNotZero();
    assertThat(maven.output()).contains("uses 6.5.5.RELEASE", "property lettuce.version");
  }

  /** The Spring Framework of later 4.0 releases cancels the body itself. */
  @Test
  void failedWriteReleasesLockOnEarlierBoot4() throws Exception {
    projects.verifyWithBoot("spring", "4.0.7", "-Dtest=FailedWriteTest");
  }

  @ParameterizedTest
  @ValueSource(strings = {"3.5.16", "4.0.0", NEWEST_BOOT})
  void lockedChangesNothingButTheLocking(String version) throws Exception {
    projects.verifyWithBoot("advice", version);
  }

  @ParameterizedTest
  @ValueSource(strings = {"3.5.16", "4.0.10", NEWEST_BOOT})
  void lockCoversWholeKotlinFunction(String version) throws Exception {
    Path tests =
        Pom.ROOT.resolve("spring-boot-starter/src/test/kotlin/io/monolock/spring/functions");
    projects.verifyWithBoot("coroutines", version, "-Dtest.sources=" + tests.toAbsolutePath());
  }

  @Test
  void lockedChangesNothingButTheLockingOnOldestVersions() throws Exception {
    projects.verifyWithBoot("advice", "3.5.0", OLDEST_LETTUCE, "-Dreactor-bom.version=2024.0.0");
  }

  @ParameterizedTest
  @CsvSource({"3.5.16, batch", "4.0.10, batch-jdbc", NEWEST_BOOT + ", batch-jdbc"})
  void batchJobRecordsItsFailureAfterLostLock(String version, String starter) throws Exception {
    projects.verifyWithBoot("batch", version, "-Dbatch.starter=spring-boot-starter-" + starter);
  }

  @Test
  void batchJobRecordsItsFailureOnOldestVersions() throws Exception {
    projects.verifyWithBoot(
        "batch", "3.5.0", OLDEST_LETTUCE, "-Dbatch.starter=spring-boot-starter-batch");
  }

  @Test
  void kotlinServicePassesItsTests() throws Exception {
    projects.build(projects.copy("kotlin"), "verify");
  }

  /** Kotlin 1.9 cannot read the metadata of JUnit 6. */
  @Test
  void kotlinServicePassesItsTestsOnOldestVersions() throws Exception {
    projects.build(
        projects.copy("kotlin"),
        "verify",
        oldestKotlin(),
        "-Dcoroutines.version=1.7.0",
        "-Djunit.version=5.12.2");
  }

  @ParameterizedTest
  @CsvSource({
    "7.9.0, 3.9.1, 1.18.1",
    "7.3.2, 3.9.1, 1.18.1",
    "7.0.0, 3.9.1, 1.18.1",
    "6.6.0, 3.9.1, 1.18.1",
    "7.9.0, 3.7.0, 1.15.0",
    "6.6.0, 3.7.0, 1.15.0"
  })
  void reactorServicePassesItsTests(String lettuce, String reactor, String micrometer)
      throws Exception {
    if (reactorService == null) {
      reactorService = projects.copy("reactor");
      projects.build(reactorService, "test-compile");
    }
    projects.build(
        reactorService,
        "surefire:test",
        "-Dlettuce.version=" + lettuce + ".RELEASE",
        "-Dreactor.version=" + reactor,
        "-Dmicrometer.version=" + micrometer);
  }
}
