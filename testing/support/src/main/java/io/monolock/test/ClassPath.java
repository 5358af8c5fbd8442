// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.io.File;
import java.net.URI;
import java.net.URLClassLoader;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Determines the class path for child JVMs. */
public final class ClassPath {

  private ClassPath() {}

  /**
   * Returns the class path of this program, even if it runs inside Maven's JVM.
   *
   * @return the entries in the format of {@code java -cp}
   */
  public static String ofThisProgram() {
    if (ClassPath.class.getClassLoader() instanceof URLClassLoader loader) {
      return Stream.of(loader.getURLs())
          .map(url -> URI.create(url.toString()).getPath())
          .collect(Collectors.joining(File.pathSeparator));
    }
    return System.getProperty("java.class.path");
  }
}
