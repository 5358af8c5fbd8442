// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.LockOptions;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.env.PropertyResolver;

/** What an annotation sets; all else stays as the locker has it. */
final class LockSettings {

  private final List<UnaryOperator<LockOptions>> settings;
  private final boolean asksForFencing;

  private LockSettings(List<UnaryOperator<LockOptions>> settings, boolean asksForFencing) {
    this.settings = List.copyOf(settings);
    this.asksForFencing = asksForFencing;
  }

  /**
   * As a default of the locker, {@code fenced} counts where there can be a fencing token.
   *
   * @param keys how many there are in this call
   */
  LockOptions applyTo(LockOptions defaults, int keys) {
    LockOptions options = defaults;
    for (UnaryOperator<LockOptions> setting : settings) {
      options = setting.apply(options);
    }
    return asksForFencing || !options.fenced() || canBeFenced(options, keys)
        ? options
        : options.fenced(false);
  }

  private static boolean canBeFenced(LockOptions options, int keys) {
    return options.permits() == 1 || (options.shared() && keys == 1);
  }

  /** Fails with an IllegalArgumentException that names the attribute and its value. */
  static LockSettings parse(MergedAnnotation<Locked> locked, PropertyResolver placeholders) {
    Parser parser = new Parser(locked, placeholders);
    parser.duration("ttl", LockOptions::ttl);
    if (locked.getEnum("onBusy", OnBusy.class) == OnBusy.SKIP) {
      parser.settings.add(options -> options.waitAtMost(Duration.ZERO));
    }
    parser.duration("waitAtMost", LockOptions::waitAtMost);
    parser.duration("maxHold", LockOptions::maxHold);
    parser.duration("holdAtLeast", LockOptions::holdAtLeast);
    parser.text("metadata", LockOptions::metadata);
    parser.flag("autoRefresh", LockOptions::autoRefresh);
    parser.flag("fenced", LockOptions::fenced);
    parser.flag("finishOnCancel", LockOptions::finishOnCancel);
    parser.flag("shared", LockOptions::shared);
    parser.number("permits", LockOptions::permits);
    parser.flag("fair", LockOptions::fair);
    LockSettings parsed =
        new LockSettings(parser.settings, locked.getBooleanArray("fenced").length == 1);
    // what breaks a rule fails the start; each expression gives one key or more
    int keys = Math.max(1, locked.getStringArray("keys").length);
    checkFenced(parsed.applyTo(LockOptions.of(Duration.ofSeconds(30)), keys), keys);
    return parsed;
  }

  private static void checkFenced(LockOptions options, int keys) {
    if (options.fenced() && !canBeFenced(options, keys)) {
      throw new IllegalArgumentException(
          options.shared()
              ? "a shared lock on multiple keys cannot be fenced, was fenced = true with "
                  + keys
                  + " keys"
              : "permits cannot be fenced, was fenced = true with permits = " + options.permits());
    }
  }

  private static final class Parser {

    private static final Pattern NUMBER = Pattern.compile("[+-]?\\d+");

    final List<UnaryOperator<LockOptions>> settings = new ArrayList<>();
    private final MergedAnnotation<Locked> locked;
    private final PropertyResolver placeholders;

    Parser(MergedAnnotation<Locked> locked, PropertyResolver placeholders) {
      this.locked = locked;
      this.placeholders = placeholders;
    }

    void text(String attribute, BiFunction<LockOptions, String, LockOptions> option) {
      String text = placeholders.resolveRequiredPlaceholders(locked.getString(attribute));
      if (!text.isEmpty()) {
        settings.add(options -> option.apply(options, text));
      }
    }

    void duration(String attribute, BiFunction<LockOptions, Duration, LockOptions> option) {
      String text = placeholders.resolveRequiredPlaceholders(locked.getString(attribute));
      if (!text.isEmpty()) {
        Duration value = duration(attribute, text);
        settings.add(options -> option.apply(options, value));
      }
    }

    private static Duration duration(String attribute, String text) {
      try {
        Duration value = DurationStyle.detectAndParse(text);
        if (!value.isZero() && NUMBER.matcher(text).matches()) {
          throw new IllegalArgumentException("the unit is missing");
        }
        return value;
      } catch (IllegalArgumentException e) {
        throw new IllegalArgumentException(
            attribute + " must be a duration with a unit, like 10s, 500ms or PT10S, was " + text,
            e);
      }
    }

    void flag(String attribute, BiFunction<LockOptions, Boolean, LockOptions> option) {
      boolean[] values = locked.getBooleanArray(attribute);
      if (isSet(attribute, "true or false", values.length)) {
        boolean value = values[0];
        settings.add(options -> option.apply(options, value));
      }
    }

    void number(String attribute, BiFunction<LockOptions, Integer, LockOptions> option) {
      int[] values = locked.getIntArray(attribute);
      if (isSet(attribute, "one number", values.length)) {
        int value = values[0];
        settings.add(options -> option.apply(options, value));
      }
    }

    private static boolean isSet(String attribute, String rule, int values) {
      if (values > 1) {
        throw new IllegalArgumentException(
            attribute + " must be " + rule + ", was " + values + " values");
      }
      return values == 1;
    }
  }
}
