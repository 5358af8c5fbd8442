// SPDX-License-Identifier: Apache-2.0
package org.example.warehouse;

import static java.util.stream.Collectors.toSet;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import java.lang.module.ModuleDescriptor.Exports;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** This project has a module descriptor, so all its tests run on the module path. */
class ModulePathTest {

  private static final Module CORE = ReactiveLocker.class.getModule();

  @Test
  void coreExportsOnlyItsApi() {
    assertEquals("io.monolock", CORE.getName());
    assertEquals(
        Set.of("io.monolock", "io.monolock.memory", "io.monolock.redis", "io.monolock.store"),
        CORE.getDescriptor().exports().stream().map(Exports::source).collect(toSet()));
  }

  /** Spring does this with a bean's destroy method, and mocking libraries with any method. */
  @Test
  void lockerImplementationIsAccessibleByReflection() throws NoSuchMethodException {
    ReactiveLocker locker = ReactiveLocker.create(InMemoryLockStore.create());

    assertTrue(locker.getClass().getMethod("close").trySetAccessible());
  }
}
