// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import java.net.URL;
import java.util.Arrays;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.SpringBootVersion;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;

/**
 * Fails at startup on an unsupported library version, which would otherwise cause a linkage error
 * in the middle of a request. It is an initializer so that it runs before any auto-configuration is
 * loaded, on any Spring Boot version.
 */
final class VersionCheck implements ApplicationContextInitializer<ConfigurableApplicationContext> {

  private static final Pattern SUPPORTED_BOOT = Pattern.compile("(3\\.5|4)\\..*");

  @Override
  public void initialize(ConfigurableApplicationContext context) {
    checkBoot(SpringBootVersion.getVersion());
    ClassLoader loader =
        Objects.requireNonNullElse(context.getClassLoader(), getClass().getClassLoader());
    checkJar(
        loader.getResource("io/lettuce/core/RedisClient.class"),
        "lettuce-core",
        6,
        6,
        "Use Spring Boot 3.5.1 or newer, or set the build property lettuce.version to 6.6.0.RELEASE.");
    checkJar(
        loader.getResource("reactor/core/publisher/Mono.class"),
        "reactor-core",
        3,
        7,
        "Use the version that Spring Boot manages, or set the build property reactor-bom.version to 2024.0.0.");
  }

  static void checkBoot(@Nullable String version) {
    if (version != null && !SUPPORTED_BOOT.matcher(version).matches()) {
      throw unsupported(
          "Spring Boot 3.5 or 4.x",
          version,
          "Use one of those, or monolock-core without the starter. That needs Lettuce 6.6 and"
              + " Reactor 3.7 or newer, so override older versions that Spring Boot manages.");
    }
  }

  /**
   * Reads the version from the jar's file name, and accepts a jar whose name has none. The manifest
   * cannot be used, because in a shaded jar it has the application's version.
   */
  private static void checkJar(
      @Nullable URL classFile, String artifact, int major, int minor, String fix) {
    Matcher jar =
        Pattern.compile("/" + artifact + "-((\\d+)\\.(\\d+)[^/]*)\\.jar")
            .matcher(String.valueOf(classFile));
    if (jar.find()) {
      int[] found = {Integer.parseInt(jar.group(2)), Integer.parseInt(jar.group(3))};
      if (Arrays.compare(found, new int[] {major, minor}) < 0) {
        throw unsupported(artifact + " " + major + "." + minor + " or newer", jar.group(1), fix);
      }
    }
  }

  private static IllegalStateException unsupported(String required, String found, String fix) {
    return new IllegalStateException(
        "Monolock requires " + required + ", but the application uses " + found + ". " + fix);
  }
}
