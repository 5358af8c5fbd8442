// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A value that is created on first use. A failed creation is retried on the next use. */
final class Lazy<T> {

  private final Supplier<T> factory;
  private @Nullable T value;

  Lazy(Supplier<T> maker) {
    this.factory = maker;
  }

  synchronized T get() {
    T current = value;
    if (current == null) {
      current = factory.get();
      value = current;
    }
    return current;
  }
}
