// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.context;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.MDC;
import org.springframework.util.ClassUtils;
import reactor.util.context.ContextView;

/**
 * A snapshot of the values that are bound to a thread, to be restored on another one.
 *
 * <p>Blocking transactions and the servlet request are left out on purpose: they can end, and their
 * resources be reused, while a call waits for its lock.
 */
public final class ThreadState {

  private static final boolean SECURITY =
      isPresent("org.springframework.security.core.context.SecurityContextHolder");
  private static final boolean REGISTRY = isPresent("io.micrometer.context.ContextRegistry");

  private static final ThreadSlot<?> PROXY = AopInternals.currentProxy();
  private static final ThreadSlot<ClassLoader> CLASS_LOADER =
      ThreadSlot.of(
          () -> Thread.currentThread().getContextClassLoader(), ThreadState::setClassLoader);
  private static final ThreadSlot<?> LOCALE = new LocaleSlot();
  private static final ThreadSlot<Map<String, String>> LOGGING =
      ThreadSlot.of(ThreadState::getMdc, ThreadState::setMdc);

  /** Restores the thread's own values when it is closed. */
  public interface Binding extends AutoCloseable {
    @Override
    void close();
  }

  private record Entry<T>(Object key, ThreadSlot<T> slot, @Nullable T value) {
    static <T> Entry<T> read(Object key, ThreadSlot<T> slot, ContextView overrides) {
      return new Entry<>(key, slot, overrides.hasKey(key) ? overrides.<T>get(key) : slot.get());
    }

    Runnable bind() {
      return slot.bind(value);
    }
  }

  /** A list, because each waiting call keeps several states. */
  private final List<Entry<?>> entries;

  private ThreadState(Collection<Entry<?>> entries) {
    this.entries = List.copyOf(entries);
  }

  /** Captures the current thread's values, except where the context has one under the same key. */
  public static ThreadState capture(ContextView overrides) {
    List<Entry<?>> entries = new ArrayList<>();
    slots().forEach((key, slot) -> entries.add(Entry.read(key, slot, overrides)));
    return new ThreadState(entries);
  }

  /** Lists registered values last, because some of them write to the MDC. */
  private static Map<Object, ThreadSlot<?>> slots() {
    Map<Object, ThreadSlot<?>> slots = new LinkedHashMap<>();
    for (ThreadSlot<?> slot : List.of(PROXY, CLASS_LOADER, LOCALE, LOGGING)) {
      slots.put(slot, slot);
    }
    if (SECURITY) {
      SecuritySlot.addTo(slots);
    }
    if (REGISTRY) {
      RegisteredSlot.addAllTo(slots);
    }
    return slots;
  }

  /**
   * Returns this state with the values that a subscriber has. Those are what deferred work sees, so
   * the keys must match them. The proxy and the class loader belong to the call and are kept.
   */
  public ThreadState overriddenBy(ThreadState subscriber) {
    Map<Object, Entry<?>> merged = new LinkedHashMap<>();
    entries.forEach(entry -> merged.put(entry.key, entry));
    for (Entry<?> entry : subscriber.entries) {
      if (entry.value != null && !entry.key.equals(PROXY) && !entry.key.equals(CLASS_LOADER)) {
        merged.put(entry.key, entry);
      }
    }
    return new ThreadState(merged.values());
  }

  /** Binds the values to the current thread, and hides those that the captured thread lacked. */
  public Binding bind() {
    Deque<Runnable> undo = new ArrayDeque<>();
    Binding binding = () -> undo.forEach(Runnable::run);
    try {
      entries.forEach(entry -> undo.push(entry.bind()));
    } catch (RuntimeException | Error e) {
      binding.close();
      throw e;
    }
    return binding;
  }

  @SuppressWarnings("ReferenceEquality") // class loaders have only identity
  private static void setClassLoader(@Nullable ClassLoader loader) {
    // Some threads of the JDK reject any call of the setter.
    if (Thread.currentThread().getContextClassLoader() != loader) {
      Thread.currentThread().setContextClassLoader(loader);
    }
  }

  private static @Nullable Map<String, String> getMdc() {
    Map<String, String> values = MDC.getCopyOfContextMap();
    return values == null || values.isEmpty() ? null : values;
  }

  private static void setMdc(@Nullable Map<String, String> values) {
    if (values == null) {
      MDC.clear();
    } else {
      MDC.setContextMap(values);
    }
  }

  private static boolean isPresent(String type) {
    return ClassUtils.isPresent(type, ThreadState.class.getClassLoader());
  }
}
