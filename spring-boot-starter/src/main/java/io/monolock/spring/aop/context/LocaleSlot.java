// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.context;

import java.util.Locale;
import java.util.Objects;
import java.util.TimeZone;
import org.jspecify.annotations.Nullable;
import org.springframework.context.i18n.LocaleContext;
import org.springframework.context.i18n.LocaleContextHolder;
import org.springframework.context.i18n.TimeZoneAwareLocaleContext;

/** Spring's current locale and time zone. */
final class LocaleSlot implements ThreadSlot<LocaleContext> {

  private record Copy(@Nullable Locale locale, @Nullable TimeZone zone)
      implements TimeZoneAwareLocaleContext {
    @Override
    public @Nullable Locale getLocale() {
      return locale;
    }

    @Override
    public @Nullable TimeZone getTimeZone() {
      return zone;
    }
  }

  /** Returns a copy, because Spring MVC's context reads the request, which may end first. */
  @Override
  public @Nullable LocaleContext get() {
    LocaleContext context = LocaleContextHolder.getLocaleContext();
    try {
      return context == null
          ? null
          : new Copy(
              context.getLocale(),
              context instanceof TimeZoneAwareLocaleContext zoned ? zoned.getTimeZone() : null);
    } catch (IllegalStateException requestEnded) {
      return context; // Fails only a method that reads it.
    }
  }

  @Override
  public Runnable bind(@Nullable LocaleContext value) {
    if (Objects.equals(get(), value)) {
      return () -> {}; // Keeps an inheritable context inheritable.
    }
    LocaleContext previous = LocaleContextHolder.getLocaleContext();
    LocaleContextHolder.setLocaleContext(value);
    return () -> LocaleContextHolder.setLocaleContext(previous);
  }
}
