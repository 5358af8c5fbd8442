// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import javax.tools.ToolProvider;

/** Loads a second copy of the library and the simulation, in which one file is mutated. */
final class MutantLoader extends URLClassLoader {
  private static final Path CORE = Path.of("../../core/src/main");

  private MutantLoader(Path overrides) throws IOException {
    super(new URL[] {overrides.toUri().toURL()}, MutantLoader.class.getClassLoader());
  }

  static MutantLoader of(Mutation mutation, Path folder) throws IOException {
    Path mutated = folder.resolve("io/monolock").resolve(mutation.file);
    Files.createDirectories(mutated.getParent());
    Files.writeString(mutated, mutate(mutation));
    if (isJava(mutation)) {
      compile(mutated);
    }
    return new MutantLoader(folder);
  }

  /** Returns the mutated source. */
  static String mutate(Mutation mutation) throws IOException {
    Path root = CORE.resolve(isJava(mutation) ? "java" : "resources").resolve("io/monolock");
    String source = Files.readString(root.resolve(mutation.file));
    assertThat(source).as("Update %s", mutation).containsOnlyOnce(mutation.original);
    return source.replace(mutation.original, mutation.replacement);
  }

  private static boolean isJava(Mutation mutation) {
    return mutation.file.endsWith(".java");
  }

  private static void compile(Path source) {
    ByteArrayOutputStream errors = new ByteArrayOutputStream();
    int exitCode =
        ToolProvider.getSystemJavaCompiler()
            .run(null, null, errors, "-proc:none", "-implicit:none", source.toString());
    assertThat(exitCode).as("%s", errors).isZero();
  }

  @Override
  public URL getResource(String name) {
    URL mutated = findResource(name);
    return mutated != null ? mutated : super.getResource(name);
  }

  @Override
  protected synchronized Class<?> loadClass(String name, boolean resolve)
      throws ClassNotFoundException {
    if (!name.startsWith("io.monolock.")) {
      return super.loadClass(name, resolve);
    }
    Class<?> loaded = findLoadedClass(name);
    if (loaded != null) {
      return loaded;
    }
    try (InputStream file = getResourceAsStream(name.replace('.', '/') + ".class")) {
      if (file == null) {
        throw new ClassNotFoundException(name);
      }
      byte[] code = file.readAllBytes();
      return defineClass(name, code, 0, code.length);
    } catch (IOException e) {
      throw new ClassNotFoundException(name, e);
    }
  }
}
