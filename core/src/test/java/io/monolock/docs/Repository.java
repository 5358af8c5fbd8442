// SPDX-License-Identifier: Apache-2.0
package io.monolock.docs;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** Reads the project's sources and documents. */
final class Repository {

  static final Path ROOT = Path.of("..");

  private static final List<Path> FILES = filesIn(ROOT).toList();

  private Repository() {}

  /** Returns the files whose path, starting with {@code ../}, matches a regular expression. */
  static Stream<Path> files(String pattern) {
    return FILES.stream().filter(file -> file.toString().matches(pattern));
  }

  static String read(Path path) {
    try {
      return Files.readString(path);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Skips build output, where concurrent builds and tests create and delete files. */
  private static Stream<Path> filesIn(Path folder) {
    try (Stream<Path> entries = Files.list(folder)) {
      return entries.sorted().toList().stream()
          .filter(entry -> !entry.getFileName().toString().matches("target|node_modules|\\..*"))
          .flatMap(entry -> Files.isDirectory(entry) ? filesIn(entry) : Stream.of(entry));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
