// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.context;

import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.springframework.security.core.context.SecurityContext;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.security.core.context.SecurityContextImpl;

/** Spring Security's context. Loaded only if that library is present. */
final class SecuritySlot implements ThreadSlot<SecurityContext> {

  /** Uses the key of Spring Security's own accessor, which this slot replaces. */
  static void addTo(Map<Object, ThreadSlot<?>> slots) {
    slots.put(SecurityContext.class.getName(), new SecuritySlot());
  }

  @Override
  public @Nullable SecurityContext get() {
    SecurityContext context = SecurityContextHolder.getContext();
    var user = context.getAuthentication();
    if (user == null) {
      return null;
    }
    // Copied, because the caller may put another user into its context while the call waits.
    return context.getClass() == SecurityContextImpl.class
        ? new SecurityContextImpl(user)
        : context;
  }

  @Override
  public Runnable bind(@Nullable SecurityContext value) {
    SecurityContext previous = SecurityContextHolder.getContext();
    if (Objects.equals(get(), value)) {
      return () -> {};
    }
    set(value);
    return () -> set(previous);
  }

  private static void set(@Nullable SecurityContext context) {
    if (context == null || context.getAuthentication() == null) {
      SecurityContextHolder.clearContext();
    } else {
      SecurityContextHolder.setContext(context);
    }
  }
}
