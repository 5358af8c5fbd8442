// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Compares each published module with the API dump in its {@code api} folder. */
class ApiCompatibilityTest {

  private static final String SAMPLE =
      """
      public abstract class a/Store : java/io/Closeable {
      \tpublic static final field LIMIT I
      \tpublic abstract fun acquire (J)Z
      \tpublic fun health ()V
      }
      """;

  static Stream<String> modules() {
    return Pom.publishedModules().stream().filter(module -> !module.equals("bom"));
  }

  @ParameterizedTest
  @MethodSource("modules")
  void publicApiOnlyGrows(String module) throws IOException {
    Path folder = Pom.ROOT.resolve(module);
    Path file = folder.resolve("api").resolve(Pom.ofModule(module).artifact() + ".api");
    ApiDump released = new ApiDump(Files.exists(file) ? Files.readString(file) : "");
    ApiDump current = ApiDump.ofClasses(folder.resolve("target/classes"));

    assertThat(current.breakingChangesSince(released))
        .as("breaking changes in %s; deprecate instead of removing", module)
        .isEmpty();

    if (Boolean.getBoolean("api.update")) {
      Files.createDirectories(file.getParent());
      Files.writeString(file, current.text());
    }
    assertThat(file)
        .as("the API of %s has grown; record it with -Dapi.update=true", module)
        .hasContent(current.text());
  }

  @ParameterizedTest
  @CsvSource({
    "a/Store, a/Other, removed: a/Store",
    "LIMIT I, LIMIT J, removed: a/Store field LIMIT I",
    "(J)Z, (I)Z, removed: a/Store fun acquire (J)Z",
    "java/io/Closeable, java/lang/Runnable, changed: a/Store",
    "public fun, protected fun, changed: a/Store fun health ()V",
    "public fun, public final fun, changed: a/Store fun health ()V",
    "public fun, public static fun, changed: a/Store fun health ()V",
    "public fun, public abstract fun, changed: a/Store fun health ()V",
    "}, public abstract fun list ()V, added without a default: a/Store fun list ()V"
  })
  void breakingChangeIsReported(String from, String to, String expected) {
    assertThat(breakingChanges(from, to)).contains(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "}, public fun list ()V",
    "}, public abstract interface class a/Other {",
    "abstract fun, fun",
    "java/io/Closeable, 'java/io/Closeable, java/lang/Runnable'"
  })
  void additionIsAccepted(String from, String to) {
    assertThat(breakingChanges(from, to)).isEmpty();
  }

  private static List<String> breakingChanges(String from, String to) {
    return new ApiDump(SAMPLE.replace(from, to)).breakingChangesSince(new ApiDump(SAMPLE));
  }
}
