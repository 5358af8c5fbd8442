// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.context;

import io.micrometer.context.ContextRegistry;
import io.micrometer.context.ThreadLocalAccessor;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A value in Micrometer's {@link ContextRegistry}. Loaded only if that library is present. */
record RegisteredSlot<T>(ThreadLocalAccessor<T> accessor) implements ThreadSlot<T> {

  static void addAllTo(Map<Object, ThreadSlot<?>> slots) {
    for (ThreadLocalAccessor<?> accessor :
        ContextRegistry.getInstance().getThreadLocalAccessors()) {
      slots.putIfAbsent(accessor.key(), new RegisteredSlot<>(accessor));
    }
  }

  @Override
  public @Nullable T get() {
    return accessor.getValue();
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // an equal value is still another value to bind
  public Runnable bind(@Nullable T value) {
    T previous = accessor.getValue();
    if (value == previous) {
      return () -> {};
    }
    if (value == null) {
      accessor.setValue();
    } else {
      accessor.setValue(value);
    }
    return previous == null ? accessor::restore : () -> accessor.restore(previous);
  }
}
