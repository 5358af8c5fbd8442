// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.locks;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.InputStream;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ScriptLoadingTest {

  /** Loads the library again, and records the files that it reads. */
  private static final class FreshLibrary extends URLClassLoader {
    final List<String> files = new ArrayList<>();

    FreshLibrary() {
      super(new URL[] {ScriptStore.class.getProtectionDomain().getCodeSource().getLocation()});
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
      if (!name.startsWith("io.monolock.")) {
        return super.loadClass(name, resolve);
      }
      Class<?> loaded = findLoadedClass(name);
      return loaded == null ? findClass(name) : loaded;
    }

    @Override
    public InputStream getResourceAsStream(String name) {
      files.add(name);
      return super.getResourceAsStream(name);
    }
  }

  @Test
  void firstLockOfAnotherModeReadsNoFile() throws Exception {
    try (FreshLibrary library = new FreshLibrary()) {
      Class.forName(ScriptStore.class.getName(), true, library);
      assertThat(library.files).isNotEmpty();
      library.files.clear();

      Class.forName(SharedLocks.class.getName(), true, library);
      Class.forName(FairLocks.class.getName(), true, library);

      assertThat(library.files).isEmpty();
    }
  }
}
