// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.context;

import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A value that is bound to the current thread, such as the MDC. */
interface ThreadSlot<T> {

  @Nullable T get();

  /** Binds a value, or none, and returns the action that restores the previous state. */
  Runnable bind(@Nullable T value);

  static <T> ThreadSlot<T> of(Supplier<@Nullable T> getter, Consumer<@Nullable T> setter) {
    return new ThreadSlot<>() {
      @Override
      public @Nullable T get() {
        return getter.get();
      }

      @Override
      public Runnable bind(@Nullable T value) {
        T previous = getter.get();
        setter.accept(value);
        return () -> setter.accept(previous);
      }
    };
  }
}
