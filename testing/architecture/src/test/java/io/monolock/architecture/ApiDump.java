// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jetbrains.kotlin.abi.tools.AbiFilters;
import org.jetbrains.kotlin.abi.tools.AbiTools;

/** The public types and members of a Java or Kotlin module, in the format of Kotlin's ABI tools. */
record ApiDump(String text) {

  private static final Pattern DECLARATION =
      Pattern.compile("\\s*(.*?) (?:class (\\S+)(?: : (.*))? \\{|((?:fun|field) .*))");

  /** These packages have public classes only so that their own module can use them. */
  private static final Pattern INTERNAL =
      Pattern.compile(
          ".*/io/monolock/((engine|redis|spring/aop)/\\w+|(reactor/)?internal"
              + "|spring/(cache|checks|jobs|properties|shutdown|transaction))/.*");

  private record Declaration(String type, List<String> modifiers, List<String> supertypes) {

    boolean is(String modifier) {
      return modifiers.contains(modifier);
    }
  }

  static ApiDump ofClasses(Path folder) throws IOException {
    try (Stream<Path> files = Files.walk(folder)) {
      List<File> classes =
          files
              .filter(file -> file.toString().endsWith(".class"))
              .filter(file -> !INTERNAL.matcher(file.toUri().getPath()).matches())
              .sorted()
              .map(Path::toFile)
              .toList();
      StringBuilder text = new StringBuilder();
      AbiTools.Companion.getInstance(ApiDump.class.getClassLoader())
          .printJvmDump(text, classes, AbiFilters.Companion.getEMPTY());
      return new ApiDump(text.toString());
    }
  }

  /** Describes each difference that can stop a program written against {@code released}. */
  List<String> breakingChangesSince(ApiDump released) {
    Map<String, Declaration> before = released.declarations();
    Map<String, Declaration> after = declarations();
    List<String> changes = new ArrayList<>();
    before.forEach(
        (name, old) -> {
          if (!after.containsKey(name)) {
            changes.add("removed: " + name);
          } else if (!isCompatible(old, after.get(name))) {
            changes.add("changed: " + name);
          }
        });
    after.forEach(
        (name, added) -> {
          Declaration type = before.get(added.type());
          // annotation elements are abstract even if they have a default
          if (!before.containsKey(name)
              && added.is("abstract")
              && type != null
              && !type.is("annotation")) {
            changes.add("added without a default: " + name);
          }
        });
    return changes;
  }

  private static boolean isCompatible(Declaration old, Declaration now) {
    return now.supertypes().containsAll(old.supertypes())
        && Stream.of("static", "interface", "annotation")
            .allMatch(kind -> old.is(kind) == now.is(kind))
        && Stream.of("final", "abstract", "protected", "synthetic")
            .filter(now::is)
            .allMatch(old::is);
  }

  private Map<String, Declaration> declarations() {
    Map<String, Declaration> declarations = new LinkedHashMap<>();
    String type = "";
    for (Matcher line : text.lines().map(DECLARATION::matcher).filter(Matcher::matches).toList()) {
      boolean isType = line.group(2) != null;
      if (isType) {
        type = line.group(2);
      }
      declarations.put(
          isType ? type : type + " " + line.group(4),
          new Declaration(type, words(line.group(1)), words(line.group(3))));
    }
    return declarations;
  }

  private static List<String> words(String text) {
    return text == null ? List.of() : Arrays.asList(text.split(",? "));
  }
}
