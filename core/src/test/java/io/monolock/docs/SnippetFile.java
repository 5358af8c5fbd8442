// SPDX-License-Identifier: Apache-2.0
package io.monolock.docs;

import static io.monolock.docs.Repository.files;
import static io.monolock.docs.Repository.read;

import java.nio.file.Path;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A test class that runs examples.
 *
 * @param visibleNames the qualified names that it imports, and the main declarations of its package
 */
record SnippetFile(Path path, String statements, List<String> visibleNames) {

  private static final Pattern IMPORT = Pattern.compile("(?m)^import (?:static )?([\\w.]+);?$");
  private static final Pattern TOP_LEVEL_DECLARATION =
      Pattern.compile(
          "(?m)^(?:\\w+ )*(?:class|@?interface|record|enum|object|fun|va[lr]|typealias)"
              + " (?:<.*?> )?(?:[\\w<>]+\\.)?(\\w+)");
  private static final Pattern NAME = Pattern.compile("(?<![\\w.])[A-Z]\\w+|\\b[a-z]\\w+");

  static SnippetFile of(Path file) {
    String source = read(file);
    String folder = file.getParent().toString().replaceFirst(".*/src/test/\\w+/", "");
    Stream<String> neighbors =
        files(".*/src/main/\\w+/" + folder + "/\\w+\\.(java|kt)")
            .flatMap(neighbor -> declarationsIn(read(neighbor)))
            .map(name -> folder.replace('/', '.') + "." + name);
    return new SnippetFile(
        file, statementsOf(source), Stream.concat(importsOf(source).stream(), neighbors).toList());
  }

  static List<String> importsOf(String code) {
    return IMPORT.matcher(code).results().map(found -> found.group(1)).toList();
  }

  boolean contains(String example) {
    return statements.contains(statementsOf(example))
        && visibleNames.containsAll(importsOf(example));
  }

  static Stream<String> declarationsIn(String code) {
    return TOP_LEVEL_DECLARATION.matcher(code).results().map(found -> found.group(1));
  }

  /** Returns the qualified names of the types that an example of this file uses. */
  Stream<String> typesUsedBy(String example) {
    return importsUsedBy(example).filter(name -> name.matches(".*\\.[A-Z]\\w*"));
  }

  /** Returns the qualified names of the types, functions and properties that an example uses. */
  Stream<String> importsUsedBy(String example) {
    List<String> used = namesIn(example);
    return visibleNames.stream()
        .filter(name -> used.contains(name.substring(name.lastIndexOf('.') + 1)));
  }

  /** Returns the top-level declarations of this file's folder that an example uses. */
  Stream<String> neighborsUsedBy(String example) {
    return files(Pattern.quote(path.getParent().toString()) + "/[\\w.]+")
        .flatMap(neighbor -> declarationsIn(read(neighbor)))
        .filter(namesIn(example)::contains);
  }

  private static List<String> namesIn(String example) {
    String code = statementsOf(example).replaceAll("\".*?\"|//.*", "");
    return NAME.matcher(code).results().map(MatchResult::group).toList();
  }

  /**
   * Returns the lines without imports, indentation and blank lines, which the formatter may change.
   */
  private static String statementsOf(String code) {
    return IMPORT
        .matcher(code)
        .replaceAll("")
        .lines()
        .map(String::strip)
        .filter(line -> !line.isEmpty())
        .collect(Collectors.joining("\n"));
  }
}
