// SPDX-License-Identifier: Apache-2.0
package io.monolock.docs;

import static io.monolock.docs.Repository.ROOT;
import static io.monolock.docs.Repository.files;
import static io.monolock.docs.Repository.read;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.store.StoreProblem;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks the manual's links, the tests that it names, and that its reference pages are complete.
 */
class DocsTest {

  private static final Path DOCS = ROOT.resolve("docs");
  private static final Pattern NAMED_TEST = Pattern.compile("`([A-Z]\\w+)#(\\w+)`");
  private static final Path SCENARIOS = DOCS.resolve("contributing/failure-scenarios.md");
  private static final Pattern LINK = Pattern.compile("\\]\\((?!https?:)([^)#]*)(?:#([^)]*))?\\)");
  private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.+)$");
  private static final Pattern TABLE_HEADER = Pattern.compile("(?m)^\\|.*\n\\| ---.*$");

  private static final Map<String, String> TESTS = testSources();

  static Stream<Path> documents() {
    return files("\\.\\./(README|CHANGELOG|CONTRIBUTING|SECURITY|docs/.*)\\.md");
  }

  @ParameterizedTest
  @MethodSource("documents")
  void namedTestsExist(Path document) {
    assertThat(
            NAMED_TEST
                .matcher(read(document))
                .results()
                .filter(named -> !exists(named.group(1), named.group(2)))
                .map(MatchResult::group))
        .isEmpty();
  }

  private static boolean exists(String type, String method) {
    String source = TESTS.getOrDefault(type, "");
    return source.contains("void " + method + "(")
        || source.contains("fun " + method + "(")
        || source.contains("ArchRule " + method + " =");
  }

  @ParameterizedTest
  @MethodSource("documents")
  void linkedFilesAndSectionsExist(Path document) {
    assertThat(
            LINK.matcher(withoutCode(read(document)))
                .results()
                .filter(link -> !resolves(document, link.group(1), link.group(2)))
                .map(MatchResult::group))
        .as("broken links in %s", document)
        .isEmpty();
  }

  private static boolean resolves(Path document, String file, String anchor) {
    Path target = file.isEmpty() ? document : document.resolveSibling(file);
    return Files.exists(target) && (anchor == null || anchors(read(target)).contains(anchor));
  }

  /** Returns the anchors that GitHub generates for the headings. */
  private static List<String> anchors(String markdown) {
    return HEADING
        .matcher(withoutCode(markdown))
        .results()
        .map(heading -> heading.group(1).toLowerCase(Locale.ROOT))
        .map(heading -> heading.replaceAll("[^\\w -]", "").replace(' ', '-'))
        .toList();
  }

  private static String withoutCode(String markdown) {
    return markdown.replaceAll("(?s)```.*?```", "");
  }

  @ParameterizedTest
  @CsvSource({"README.md, false", "CONTRIBUTING.md, true"})
  void indexLinksToEveryPageForItsReaders(String index, boolean forContributors) {
    List<Path> linked =
        LINK.matcher(read(ROOT.resolve(index)))
            .results()
            .map(link -> ROOT.resolve(link.group(1)))
            .toList();

    assertThat(linked)
        .containsAll(
            documents()
                .filter(page -> page.startsWith(DOCS))
                .filter(page -> page.startsWith(DOCS.resolve("contributing")) == forContributors)
                .toList());
  }

  @Test
  void pagesForUsersLinkTheJavadocThatTheyMention() {
    assertThat(
            files("\\.\\./docs/[\\w-]+\\.md")
                .flatMap(page -> read(page).lines())
                .filter(line -> line.contains("Javadoc")))
        .isNotEmpty()
        .allMatch(line -> line.contains("/src/main/"));
  }

  @Test
  void documentedVersionsMatchPom() {
    String revision =
        read(ROOT.resolve("pom.xml")).replaceFirst("(?s).*<revision>(.*)</revision>.*", "$1");

    assertThat(mentionsOf("\\d[\\d.]*-SNAPSHOT")).isSubsetOf(revision);
    assertThat(mentionsOf("(?<=\\bv|-Drevision=)\\d+\\.\\d+\\.\\d+"))
        .containsOnly(revision.replace("-SNAPSHOT", ""));
  }

  private static Stream<String> mentionsOf(String regex) {
    Pattern pattern = Pattern.compile(regex);
    return documents()
        .flatMap(page -> pattern.matcher(read(page)).results())
        .map(MatchResult::group);
  }

  @Test
  void everyFailureScenarioNamesTest() {
    assertThat(scenarioRows()).isNotEmpty().allMatch(NAMED_TEST.asPredicate());
  }

  @Test
  void everyGuaranteeIsCoveredByTests() {
    String page = read(DOCS.resolve("guarantees.md"));
    List<String> guarantees = anchors(page.replaceAll("(?m)^##? .*$", ""));
    List<String> rows = scenarioRows();

    assertThat(guarantees)
        .hasSizeGreaterThanOrEqualTo(15)
        .allMatch(
            name -> rows.stream().anyMatch(row -> row.contains("guarantees.md#" + name + ")")));
  }

  private static List<String> scenarioRows() {
    String withoutHeaders = TABLE_HEADER.matcher(read(SCENARIOS)).replaceAll("");
    return withoutHeaders.lines().filter(line -> line.startsWith("|")).toList();
  }

  @ParameterizedTest
  @EnumSource(LockLostException.Reason.class)
  @EnumSource(StoreProblem.Reason.class)
  void troubleshootingCoversEveryReason(Enum<?> reason) {
    assertThat(read(DOCS.resolve("troubleshooting.md")).lines())
        .anyMatch(line -> line.startsWith("| `" + reason + "` |"));
  }

  @ParameterizedTest
  @ValueSource(
      classes = {LockOptions.class, ReactiveLocker.Builder.class, RedisLockStore.Builder.class})
  void configurationCoversEverySetting(Class<?> type) {
    String page = read(DOCS.resolve("configuration.md"));

    assertThat(
            Stream.of(type.getMethods())
                .filter(method -> method.getReturnType() == type)
                .filter(method -> !Modifier.isStatic(method.getModifiers()))
                .map(Method::getName))
        .isNotEmpty()
        .allMatch(name -> page.contains("\n| `" + name + "` |"));
  }

  private static Map<String, String> testSources() {
    return files(".*/src/test/(java|kotlin)/.*\\.(java|kt)")
        .collect(Collectors.toMap(DocsTest::simpleName, Repository::read, String::concat));
  }

  private static String simpleName(Path path) {
    return path.getFileName().toString().replaceFirst("\\.(java|kt)$", "");
  }
}
