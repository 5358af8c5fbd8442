// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

/**
 * Who besides this locker may use the token of a lease.
 *
 * <p>Each key of a token that is not private can also be <em>detached</em>: a release keeps it for
 * another process, which may extend it. {@code releaseAndKeepFor} does that, and so does {@code
 * holdAtLeast} in a call that has supplied its token; {@link MinimumHolds} records it for each key.
 * Any further release would shorten the other process's lease, so the key leaves all {@link
 * PendingCleanups}.
 */
enum Ownership {

  /**
   * The token is generated and has not been read. Its keys can go to the next caller by local
   * handoff, and whatever it may have acquired is cleaned up.
   */
  PRIVATE,

  /**
   * Application code has read the generated token, and may use it again. That rules out local
   * handoff, and a further acquisition is cleaned up only if the store confirms that it took the
   * keys anew.
   */
  KNOWN,

  /** The caller has supplied the token. It is known, and its releases are never repeated. */
  SUPPLIED
}
