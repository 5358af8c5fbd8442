// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.monolock.internal.Text;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The validated, sorted and distinct keys of one lock. Instances are immutable, and are equal if
 * they contain the same keys.
 */
public final class LockKeys {

  /** The maximum number of keys in one lock: {@value}. */
  public static final int MAX_KEYS = 1_024;

  /** The maximum length of one key in UTF-8 bytes: {@value}. */
  public static final int MAX_KEY_BYTES = 64 * 1_024;

  private static final Pattern UNPAIRED_SURROGATE = Pattern.compile("\\p{Cs}");

  private final List<String> sorted;

  /** The keys as a set, or null if created from a single key. */
  private final @Nullable Set<String> several;

  private final int hash;

  private LockKeys(List<String> sorted, @Nullable Set<String> several) {
    this.sorted = sorted;
    this.several = several;
    this.hash = sorted.hashCode();
  }

  /**
   * Validates and sorts the keys of a lock.
   *
   * @param keys at least one and at most {@value #MAX_KEYS} keys; duplicates count once
   * @return the distinct keys, sorted
   * @throws IllegalArgumentException if there are no keys or too many, or if a key is null, empty,
   *     longer than {@value #MAX_KEY_BYTES} UTF-8 bytes or not valid Unicode
   */
  public static LockKeys of(Collection<? extends @Nullable String> keys) {
    if (keys == null || keys.isEmpty()) {
      throw new IllegalArgumentException("a lock requires at least one key, but got " + keys);
    }
    if (keys.size() == 1) {
      return of(keys.iterator().next());
    }
    SortedSet<String> distinct = new TreeSet<>();
    for (String key : keys) {
      if (distinct.add(checked(key)) && distinct.size() > MAX_KEYS) {
        throw new IllegalArgumentException(
            "a lock can have at most " + MAX_KEYS + " keys, but got " + keys.size());
      }
    }
    return new LockKeys(List.copyOf(distinct), Collections.unmodifiableSet(distinct));
  }

  /**
   * Validates the key of a single-key lock.
   *
   * @param key the key, not empty
   * @return an instance with that key
   * @throws IllegalArgumentException if the key is invalid; see {@link #of(Collection)}
   */
  public static LockKeys of(@Nullable String key) {
    String only = checked(key);
    return new LockKeys(List.of(only), null);
  }

  private static String checked(@Nullable String key) {
    if (key == null) {
      throw new IllegalArgumentException("a key must not be null");
    }
    if (key.isEmpty()) {
      throw new IllegalArgumentException("a key must not be empty, was \"\"");
    }
    Matcher surrogate = UNPAIRED_SURROGATE.matcher(key);
    if (surrogate.find()) {
      throw new IllegalArgumentException(
          String.format(
              Locale.ROOT,
              "a key must be valid Unicode, but has an unpaired surrogate at index %d: \"%s\"",
              surrogate.start(),
              shown(key)));
    }
    int bytes = key.getBytes(UTF_8).length;
    if (bytes > MAX_KEY_BYTES) {
      throw new IllegalArgumentException(
          String.format(
              Locale.ROOT,
              "a key must not exceed %,d bytes of UTF-8, was %,d: \"%s\"",
              MAX_KEY_BYTES,
              bytes,
              shown(key)));
    }
    return key;
  }

  private static String shown(String key) {
    return Text.escaped(Text.shortened(key, 64));
  }

  /**
   * Returns the keys as a list.
   *
   * @return an immutable, sorted list
   */
  public List<String> asList() {
    return sorted;
  }

  /**
   * Returns the keys as a set.
   *
   * @return an immutable set that iterates in sorted order
   */
  public Set<String> asSet() {
    return several != null ? several : Set.of(sorted.get(0));
  }

  /**
   * Returns the number of keys.
   *
   * @return 1 to {@value #MAX_KEYS}
   */
  public int size() {
    return sorted.size();
  }

  /**
   * Computes the total size of the keys.
   *
   * @return the sum of the keys' lengths in UTF-8 bytes
   */
  public int sizeInBytes() {
    int bytes = 0;
    for (String key : sorted) {
      bytes += key.getBytes(UTF_8).length;
    }
    return bytes;
  }

  /**
   * Checks whether two locks have a key in common.
   *
   * @param others the keys of the other lock
   * @return {@code true} if the key sets intersect
   */
  public boolean overlaps(LockKeys others) {
    if (size() > others.size()) {
      return others.overlaps(this);
    }
    if (others.several == null) {
      return equals(others);
    }
    return equals(others) || !Collections.disjoint(others.several, sorted);
  }

  /**
   * Selects some of the keys.
   *
   * @param condition which keys to keep
   * @return those keys, or empty if there are none
   */
  public Optional<LockKeys> filter(Predicate<String> condition) {
    List<String> kept = sorted.stream().filter(condition).toList();
    return kept.isEmpty() ? Optional.empty() : Optional.of(kept.size() == size() ? this : of(kept));
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof LockKeys keys && sorted.equals(keys.sorted);
  }

  @Override
  public int hashCode() {
    return hash;
  }

  @Override
  public String toString() {
    return Text.shown(sorted);
  }
}
