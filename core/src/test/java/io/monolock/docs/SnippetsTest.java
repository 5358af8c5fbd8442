// SPDX-License-Identifier: Apache-2.0
package io.monolock.docs;

import static io.monolock.docs.Repository.ROOT;
import static io.monolock.docs.Repository.files;
import static io.monolock.docs.Repository.read;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;

import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Every example in the manual and the Javadoc is code that a {@code Snippets} class or {@code
 * FrameworksTest} runs.
 */
class SnippetsTest {

  private static final Path README = ROOT.resolve("README.md");
  private static final Pattern CODE_BLOCK =
      Pattern.compile("```(?:java|kotlin)\n(.*?)```", Pattern.DOTALL);
  private static final Pattern SHELL_BLOCK = Pattern.compile("```sh\n(.*?)```", Pattern.DOTALL);
  private static final Pattern JAVADOC_BLOCK =
      Pattern.compile("<pre>\\{@code\n(.*?)\\n}</pre>", Pattern.DOTALL);

  /** The getting started page names the packages of these types. */
  private static final String WELL_KNOWN =
      "java\\.(time|util)\\.\\w+|reactor\\.core\\.publisher\\.(Mono|Flux)";

  private static final List<SnippetFile> SNIPPETS =
      files(
              ".*/(src/test/.*/(Snippets|TakeTurns)|consumers/\\w+/src/main/.*/payments/\\w+)\\.(java|kt)")
          .map(SnippetFile::of)
          .toList();

  static Stream<String> documentedExamples() {
    List<String> comments =
        files(
                "\\.\\./(core|quorum|micrometer|[a-z-]+-adapter|[a-z-]+-starter|kotlin-coroutines-test|testing/support|integrations/[a-z-]+)/src/main/.*\\.(java|kt)")
            .map(source -> read(source).replaceAll("(?m)^ *\\* ?", ""))
            .flatMap(text -> Stream.concat(blocks(JAVADOC_BLOCK, text), blocks(CODE_BLOCK, text)))
            .toList();
    List<String> documents =
        files("\\.\\./(README|docs/.*)\\.md")
            .flatMap(text -> blocks(CODE_BLOCK, read(text)))
            .toList();
    assertThat(comments).isNotEmpty();
    assertThat(documents).isNotEmpty();
    return Stream.concat(comments.stream(), documents.stream());
  }

  @ParameterizedTest
  @MethodSource("documentedExamples")
  void everyExampleIsCompiledAndRun(String code) {
    assertThatNoException().isThrownBy(() -> fileOf(code));
  }

  @ParameterizedTest
  @MethodSource("io.monolock.docs.DocsTest#documents")
  void pageImportsEachTypeAtItsFirstUse(Path page) {
    Map<String, Set<String>> byLanguage = new HashMap<>();
    for (MatchResult block : CODE_BLOCK.matcher(read(page)).results().toList()) {
      String code = block.group(1);
      String fence = block.group().lines().findFirst().orElseThrow();
      Set<String> imported = byLanguage.computeIfAbsent(fence, any -> new HashSet<>());
      imported.addAll(SnippetFile.importsOf(code));
      Stream<String> used = fileOf(code).typesUsedBy(code);

      assertThat(used.filter(type -> !type.matches(WELL_KNOWN) && !imported.contains(type)))
          .as("missing imports in %s:%n%s", page, code)
          .isEmpty();
    }
  }

  /** Each block is compiled in its project, so it compiles alone if it needs nothing else there. */
  @ParameterizedTest
  @CsvSource({
    "getting-started.md, Write a first program",
    "getting-started.md, Lock a WebFlux handler",
    "kotlin.md, With Spring",
    "without-spring.md, Reactor Netty",
    "without-spring.md, Ktor",
    "without-spring.md, Micronaut",
    "without-spring.md, Quarkus"
  })
  void completeSetupNeedsNothingFromOutsideItsSection(String page, String heading) {
    String section =
        read(ROOT.resolve("docs/" + page))
            .split("\n## " + heading + "\n", 2)[1]
            .split("\n## ", 2)[0];
    List<String> sources = blocks(CODE_BLOCK, section).toList();
    List<String> declared = sources.stream().flatMap(SnippetFile::declarationsIn).toList();

    assertThat(sources).isNotEmpty();
    for (String code : sources) {
      SnippetFile file = fileOf(code);
      assertThat(file.importsUsedBy(code)).as("imports").isSubsetOf(SnippetFile.importsOf(code));
      assertThat(file.neighborsUsedBy(code)).as("declarations").isSubsetOf(declared);
    }
  }

  private static SnippetFile fileOf(String code) {
    return SNIPPETS.stream()
        .filter(file -> file.contains(code))
        .findFirst()
        .orElseThrow(() -> new AssertionError("No Snippets file contains this example:\n" + code));
  }

  @ParameterizedTest
  @ValueSource(strings = {"micronaut", "quarkus"})
  void frameworkSetupListsPropertiesOfItsProject(String framework) {
    Path project = ROOT.resolve("testing/consumers").resolve(framework);
    String properties = read(project.resolve("src/main/resources/application.properties"));

    assertThat(read(ROOT.resolve("docs/without-spring.md")))
        .contains("```properties\n" + properties + "```");
  }

  @Test
  void readmeStartsWithRunAndTestCommands() {
    List<String> commands =
        blocks(SHELL_BLOCK, read(README))
            .flatMap(String::lines)
            .filter(line -> line.startsWith("mvn "))
            .toList();

    assertThat(commands.get(0)).contains("exec:java").doesNotContain("<", "...");
    assertThat(commands.get(1)).endsWith("verify").doesNotContain("<", "...");
    assertThat(read(Path.of("../.ci/run"))).contains("\n" + commands.get(1) + "\n");
  }

  private static Stream<String> blocks(Pattern pattern, String text) {
    return pattern.matcher(text).results().map((MatchResult found) -> found.group(1));
  }
}
