// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import io.monolock.internal.Text;
import java.time.Duration;
import java.util.Optional;

/**
 * A snapshot of one holder of a key. It does not include the owner token.
 *
 * <p>Other lock clients may use tokens longer than {@value LockStore#TOKEN_LENGTH} characters. A
 * value that starts with 32 hexadecimal digits or dashes (such as a UUID), or consists of 32
 * Base64-encoded bytes or a JWT, is recognized as such a token and has no metadata. For other
 * tokens, the text after the first {@value LockStore#TOKEN_LENGTH} characters is reported as
 * metadata.
 *
 * @param key the key
 * @param metadata the holder's metadata, possibly {@code ""}; absent if the value is not in
 *     Monolock's format
 * @param remaining the remaining TTL; empty if the key never expires
 * @param isLock whether the value looks like a lock of Monolock or another client, rather than
 *     application data
 */
public record Holder(
    String key, Optional<String> metadata, Optional<Duration> remaining, boolean isLock) {

  /**
   * Creates a holder that counts as a lock if it has metadata or a TTL.
   *
   * @param key the key
   * @param metadata the holder's metadata, if the value is in Monolock's format
   * @param remaining the remaining TTL, if the key has one
   */
  public Holder(String key, Optional<String> metadata, Optional<Duration> remaining) {
    this(key, metadata, remaining, metadata.isPresent() || remaining.isPresent());
  }

  /** Returns a single-line description with control characters escaped. */
  @Override
  public String toString() {
    return "Holder[key=%s, metadata=%s, remaining=%s, isLock=%s]"
        .formatted(Text.escaped(key), metadata.map(Text::escaped), remaining, isLock);
  }
}
