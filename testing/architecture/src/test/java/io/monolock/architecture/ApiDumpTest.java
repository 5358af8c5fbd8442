// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Compares each published module with the API dump in its {@code api} folder. */
class ApiDumpTest {

  static Stream<String> modules() {
    return Pom.publishedModules().stream().filter(module -> !module.equals("bom"));
  }

  @ParameterizedTest
  @MethodSource("modules")
  void publicApiIsRecorded(String module) throws IOException {
    Path folder = Pom.ROOT.resolve(module);
    Path file = folder.resolve("api").resolve(Pom.ofModule(module).artifact() + ".api");
    ApiDump current = ApiDump.ofClasses(folder.resolve("target/classes"));

    if (Boolean.getBoolean("api.update")) {
      Files.createDirectories(file.getParent());
      Files.writeString(file, current.text());
    }
    assertThat(file)
        .as("the API of %s has changed; record it with -Dapi.update=true", module)
        .hasContent(current.text());
  }
}
