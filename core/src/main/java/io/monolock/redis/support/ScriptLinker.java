// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Removes the run-time cost of a script's modules.
 *
 * <p>Redis keeps nothing between calls, so every call would build each module's table and all its
 * functions again. The linker drops unused functions, turns the others into local variables, and
 * replaces constants by their values, even above the line that includes their module. It relies on
 * the layout that all modules have:
 *
 * <ul>
 *   <li>a module is declared as {@code local Name = {...}};
 *   <li>a constant is an upper-case field of that table, with a string or arithmetic as its value;
 *   <li>a function starts with {@code function Name.member(} and ends with {@code end}, both at the
 *       start of a line;
 *   <li>any other member is a field of that table, or is assigned as {@code Name.member = };
 *   <li>no string contains {@code --}.
 * </ul>
 */
final class ScriptLinker {

  private static final Pattern COMMENT = Pattern.compile("(?m)--.*$");
  private static final Pattern MODULE =
      Pattern.compile("(?ms)^local ([A-Z][a-z]\\w*) = \\{(.*?)\\}$");
  private static final Pattern CONSTANT =
      Pattern.compile("\\b([A-Z][A-Z\\d_]*) = ('[^']*'|-?\\d[\\dx *^]*)(?:,|$)");
  private static final Pattern FUNCTION =
      Pattern.compile("(?ms)^function (\\w+\\.\\w+)\\(.*?^end$");
  private static final Pattern FIELD = Pattern.compile("(\\w+) = ");

  /** Matches a member as group 1. It also matches strings, so that their text is skipped. */
  private static final Pattern MEMBER =
      Pattern.compile(
          "'(?:[^'\\\\]|\\\\.)*+'|\"(?:[^\"\\\\]|\\\\.)*+\"|\\b([A-Z][a-z]\\w*\\.\\w+)");

  private ScriptLinker() {}

  static String link(String source) {
    String code = withoutUnusedFunctions(COMMENT.matcher(source).replaceAll(""));
    List<String> functions = FUNCTION.matcher(code).results().map(one -> one.group(1)).toList();
    List<String> assigned =
        members(code)
            .filter(one -> code.startsWith(" = ", one.end()))
            .map(MatchResult::group)
            .toList();
    Map<String, String> replacements = new HashMap<>();
    functions.forEach(name -> replacements.put(name, name.replace('.', '_')));
    String declared =
        MODULE
            .matcher(code)
            .replaceAll(
                module ->
                    Matcher.quoteReplacement(declare(module, functions, assigned, replacements)));
    return MEMBER
        .matcher(declared)
        .replaceAll(member -> Matcher.quoteReplacement(resolve(member, replacements)))
        .replaceAll("(?m)^\\s+", "");
  }

  private static String resolve(MatchResult match, Map<String, String> replacements) {
    String resolved = match.group(1) == null ? match.group() : replacements.get(match.group());
    if (resolved == null) {
      throw new IllegalArgumentException(
          match.group() + " is not defined; correct the name or include its module");
    }
    return resolved;
  }

  private static Stream<MatchResult> members(String code) {
    return MEMBER.matcher(code).results().filter(match -> match.group(1) != null);
  }

  /** A function is unused if its definition is its only occurrence. */
  private static String withoutUnusedFunctions(String code) {
    List<String> occurrences = members(code).map(MatchResult::group).toList();
    String shorter =
        FUNCTION
            .matcher(code)
            .replaceAll(
                function -> Collections.frequency(occurrences, function.group(1)) > 1 ? "$0" : "");
    return shorter.length() == code.length() ? code : withoutUnusedFunctions(shorter);
  }

  /**
   * Collects a module's constants and variables, and declares its functions and its remaining
   * fields.
   */
  private static String declare(
      MatchResult module,
      List<String> functions,
      List<String> assigned,
      Map<String, String> replacements) {
    String name = module.group(1);
    Matcher constants = CONSTANT.matcher(module.group(2));
    constants
        .results()
        .forEach(one -> replacements.put(name + "." + one.group(1), "(" + one.group(2) + ")"));
    String fields = constants.replaceAll("");
    List<String> variables =
        Stream.concat(
                FIELD.matcher(fields).results().map(field -> name + "." + field.group(1)),
                assigned.stream().filter(member -> member.startsWith(name + ".")))
            .toList();
    variables.forEach(variable -> replacements.putIfAbsent(variable, variable));
    StringBuilder text = new StringBuilder();
    if (!fields.isBlank() || !variables.isEmpty()) {
      text.append("local ").append(name).append(" = {").append(fields).append("}\n");
    }
    functions.stream()
        .filter(function -> function.startsWith(name + "."))
        .forEach(function -> text.append("local ").append(function).append('\n'));
    return text.toString();
  }
}
