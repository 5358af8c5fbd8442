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
 * @param visibleNames the qualified names that it imports, and the main types of its package
 */
record SnippetFile(String statements, List<String> visibleNames) {

  private static final Pattern IMPORT = Pattern.compile("(?m)^import (?:static )?([\\w.]+);?$");

  static SnippetFile of(Path file) {
    String source = read(file);
    String folder = file.getParent().toString().replaceFirst(".*/src/test/\\w+/", "");
    Stream<String> neighbors =
        files(".*/src/main/\\w+/" + folder + "/\\w+\\.(java|kt)")
            .map(type -> type.getFileName().toString().replaceFirst("\\..*", ""))
            .map(name -> folder.replace('/', '.') + "." + name);
    return new SnippetFile(
        statementsOf(source), Stream.concat(importsOf(source).stream(), neighbors).toList());
  }

  static List<String> importsOf(String code) {
    return IMPORT.matcher(code).results().map(found -> found.group(1)).toList();
  }

  boolean contains(String example) {
    return statements.contains(statementsOf(example))
        && visibleNames.containsAll(importsOf(example));
  }

  /** Returns the qualified names of the types that an example of this file uses. */
  Stream<String> typesUsedBy(String example) {
    String code = statementsOf(example).replaceAll("\".*?\"|//.*", "");
    List<String> words =
        Pattern.compile("(?<![\\w.])[A-Z]\\w+")
            .matcher(code)
            .results()
            .map(MatchResult::group)
            .toList();
    return visibleNames.stream()
        .filter(name -> words.contains(name.substring(name.lastIndexOf('.') + 1)));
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
