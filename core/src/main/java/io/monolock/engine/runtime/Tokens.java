// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.monolock.store.LockStore;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.util.random.RandomGenerator;

/** Generates owner tokens: 132 random bits as 22 URL-safe Base64 characters. Thread-safe. */
public final class Tokens {

  private static final SecureRandom RANDOM = newSeededRandom();
  private static final byte[] ALPHABET =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".getBytes(ISO_8859_1);

  /** Tokens generated in advance, because each call to the generator has a high fixed cost. */
  private static final byte[] BUFFER = new byte[64 * LockStore.TOKEN_LENGTH];

  private static int position = BUFFER.length; // guarded by BUFFER

  private Tokens() {}

  /** Uses DRBG because it reads system entropy only once. Other generators block on a file read. */
  private static SecureRandom newSeededRandom() {
    try {
      SecureRandom random = SecureRandom.getInstance("DRBG");
      random.nextBytes(new byte[16]);
      return random;
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(
          "the DRBG SecureRandom algorithm is not available; check the JVM's security providers",
          e);
    }
  }

  /** Seeds the generator now, so that the first acquisition does not block on reading entropy. */
  public static void initialize() {
    // Class initialization does the work.
  }

  public static String next() {
    synchronized (BUFFER) {
      if (position == BUFFER.length) {
        fill(BUFFER, RANDOM);
        position = 0;
      }
      String token = new String(BUFFER, position, LockStore.TOKEN_LENGTH, ISO_8859_1);
      position += LockStore.TOKEN_LENGTH;
      return token;
    }
  }

  /** Returns a predictable token, for the simulation. */
  static String next(RandomGenerator random) {
    byte[] token = new byte[LockStore.TOKEN_LENGTH];
    fill(token, random);
    return new String(token, ISO_8859_1);
  }

  private static void fill(byte[] characters, RandomGenerator random) {
    random.nextBytes(characters);
    for (int i = 0; i < characters.length; i++) {
      characters[i] = ALPHABET[characters[i] & 63];
    }
  }
}
