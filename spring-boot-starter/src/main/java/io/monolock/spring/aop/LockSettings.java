// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.LockOptions;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import io.monolock.spring.properties.PropertyUnits;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.UnaryOperator;
import org.springframework.core.annotation.MergedAnnotation;

/** The options that an annotation sets. All other options keep the locker's defaults. */
final class LockSettings {

  /** Stands in for the locker's defaults in checks at startup. */
  static final LockOptions ANY_DEFAULTS = LockOptions.of(Duration.ofSeconds(30));

  private final List<UnaryOperator<LockOptions>> settings;
  private final Set<String> attributes;

  private LockSettings(List<UnaryOperator<LockOptions>> settings, Set<String> attributes) {
    this.attributes = Set.copyOf(attributes);
    this.settings = List.copyOf(settings);
  }

  /**
   * Applies the settings. A locker default of {@code fenced} applies only if the lock can have a
   * fencing token.
   *
   * @param keys the number of keys in this call
   */
  LockOptions applyTo(LockOptions defaults, int keys) {
    LockOptions options = defaults;
    for (UnaryOperator<LockOptions> setting : settings) {
      options = setting.apply(options);
    }
    return sets("fenced") || !options.fenced() || canBeFenced(options, keys)
        ? options
        : options.fenced(false);
  }

  /** Returns whether the annotation has that duration, number or flag. */
  boolean sets(String attribute) {
    return attributes.contains(attribute);
  }

  private static boolean isSemaphore(LockOptions options) {
    return options.permits() > 1 && !options.shared();
  }

  private static boolean canBeFenced(LockOptions options, int keys) {
    return options.permits() == 1 || (options.shared() && keys == 1);
  }

  /** Fails with an IllegalArgumentException that names the attribute and its value. */
  static LockSettings parse(MergedAnnotation<Locked> locked, UnaryOperator<String> resolver) {
    Parser parser = new Parser(locked, resolver);
    parser.duration("ttl", LockOptions::ttl);
    if (locked.getEnum("onBusy", OnBusy.class) == OnBusy.SKIP) {
      parser.settings.add(options -> options.waitAtMost(Duration.ZERO));
    }
    parser.duration("waitAtMost", LockOptions::waitAtMost);
    parser.duration("waitForStore", LockOptions::waitForStore);
    parser.duration("maxHold", LockOptions::maxHold);
    parser.duration("holdAtLeast", LockOptions::holdAtLeast);
    parser.text("metadata", LockOptions::metadata);
    parser.flag("autoRefresh", LockOptions::autoRefresh);
    parser.flag("fenced", LockOptions::fenced);
    parser.flag("finishOnCancel", LockOptions::finishOnCancel);
    parser.flag("shared", LockOptions::shared);
    boolean setsPermits = parser.number("permits", LockOptions::permits);
    parser.number("weight", LockOptions::weight);
    parser.flag("fair", LockOptions::fair);
    parser.flag("holdUntilCommit", LockOptions::holdUntilCommit);
    LockSettings parsed = new LockSettings(parser.settings, parser.given);
    // Invalid options must fail at startup. Each expression yields at least one key.
    int keys = Math.max(1, locked.getStringArray("keys").length);
    LockOptions options = parsed.applyTo(ANY_DEFAULTS, keys);
    checkFenced(options, keys);
    if (setsPermits || options.shared()) {
      checkWeight(options);
    }
    if (isSemaphore(options) && options.holdUntilCommit().orElse(false)) {
      throw new IllegalArgumentException(
          "a permit is released when the method ends; remove holdUntilCommit = true or permits = "
              + options.permits());
    }
    return parsed;
  }

  private static void checkWeight(LockOptions options) {
    if (options.weight() > (options.shared() ? 1 : options.permits())) {
      throw new IllegalArgumentException(
          String.format(
              Locale.ROOT,
              "weight must not exceed permits, was weight = %d with %s",
              options.weight(),
              options.shared() ? "shared = true" : "permits = " + options.permits()));
    }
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

    final List<UnaryOperator<LockOptions>> settings = new ArrayList<>();
    final Set<String> given = new HashSet<>();
    private final MergedAnnotation<Locked> locked;
    private final UnaryOperator<String> resolver;

    Parser(MergedAnnotation<Locked> locked, UnaryOperator<String> resolver) {
      this.locked = locked;
      this.resolver = resolver;
    }

    void text(String attribute, BiFunction<LockOptions, String, LockOptions> option) {
      String text = resolver.apply(locked.getString(attribute));
      if (!text.isEmpty()) {
        settings.add(options -> option.apply(options, text));
      }
    }

    void duration(String attribute, BiFunction<LockOptions, Duration, LockOptions> option) {
      String text = resolver.apply(locked.getString(attribute));
      if (!text.isEmpty()) {
        Duration value = PropertyUnits.parse(attribute, text);
        given.add(attribute);
        settings.add(options -> option.apply(options, value));
      }
    }

    void flag(String attribute, BiFunction<LockOptions, Boolean, LockOptions> option) {
      boolean[] values = locked.getBooleanArray(attribute);
      if (isSet(attribute, "true or false", values.length)) {
        given.add(attribute);
        settings.add(options -> option.apply(options, values[0]));
      }
    }

    /** Reads an attribute or its string form, and returns whether either is set. */
    boolean number(String attribute, BiFunction<LockOptions, Integer, LockOptions> option) {
      int[] values = locked.getIntArray(attribute);
      boolean isLiteral = isSet(attribute, "one number", values.length);
      String stringForm = attribute + "String";
      String source = locked.getString(stringForm);
      if (!isLiteral && source.isEmpty()) {
        return false;
      }
      if (isLiteral && !source.isEmpty()) {
        throw new IllegalArgumentException(
            String.format(
                Locale.ROOT,
                "set either %s or %s, was %d and \"%s\"",
                attribute,
                stringForm,
                values[0],
                source));
      }
      given.add(attribute);
      int value = isLiteral ? values[0] : integer(stringForm, source);
      settings.add(options -> option.apply(options, value));
      return true;
    }

    private int integer(String attribute, String source) {
      String text = resolver.apply(source);
      try {
        return Integer.parseInt(text.strip());
      } catch (NumberFormatException e) {
        String origin = text.equals(source) ? "" : " from " + source;
        throw new IllegalArgumentException(
            "%s must be an integer such as 5, was \"%s\"%s".formatted(attribute, text, origin), e);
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
