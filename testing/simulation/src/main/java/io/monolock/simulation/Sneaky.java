// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import java.io.IOException;

/** Throws undeclared checked exceptions, as Kotlin code can. */
final class Sneaky {

  private Sneaky() {}

  /** Throws an {@link IOException}. */
  @SuppressWarnings("TypeParameterUnusedInFormals") // usable as an expression of any type
  static <R> R rethrow() {
    return Sneaky.<RuntimeException, R>rethrow(new IOException("a checked exception"));
  }

  @SuppressWarnings({"unchecked", "TypeParameterUnusedInFormals"}) // erasure hides the checked type
  private static <E extends Exception, R> R rethrow(Exception e) throws E {
    throw (E) e;
  }
}
