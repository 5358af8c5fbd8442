// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.store.LockKeys;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;

/**
 * Who besides this locker may use the keys of a lease. Each key is in one of three states:
 *
 * <ul>
 *   <li><b>Private:</b> the token is generated and has not been read. The keys can go to the next
 *       caller by local handoff, and whatever the token may have acquired is cleaned up.
 *   <li><b>Known:</b> application code has read or supplied the token, and may use it again. That
 *       rules out local handoff, and a further acquisition is cleaned up only if the store confirms
 *       that it took the keys anew.
 *   <li><b>Detached:</b> a release has kept the key for another process, which may extend it. Any
 *       further release would shorten that lease, so the key is not cleaned up until this locker
 *       has it again. {@code releaseAndKeepFor} detaches the keys of a known token, and {@code
 *       holdAtLeast} those of a call that has supplied its token.
 * </ul>
 */
final class Ownership {

  /** Where application code has the token from. */
  private enum Token {
    UNREAD,
    READ,
    SUPPLIED
  }

  private Token token;
  private Set<String> detached = Set.of();

  Ownership(boolean isGenerated) {
    this.token = isGenerated ? Token.UNREAD : Token.SUPPLIED;
  }

  boolean isPrivate() {
    return token == Token.UNREAD;
  }

  boolean isGenerated() {
    return token != Token.SUPPLIED;
  }

  /** Records that application code reads the token, and returns whether it was private. */
  boolean reveal() {
    boolean wasPrivate = isPrivate();
    token = wasPrivate ? Token.READ : token;
    return wasPrivate;
  }

  void detach(LockKeys keys) {
    if (detached.isEmpty()) {
      detached = new HashSet<>();
    }
    detached.addAll(keys.asList());
  }

  void takeBack(LockKeys keys) {
    if (!detached.isEmpty()) {
      keys.asList().forEach(detached::remove);
    }
  }

  /** Returns the keys that may be cleaned up. */
  Optional<LockKeys> withoutDetached(LockKeys keys) {
    return detached.isEmpty() ? Optional.of(keys) : keys.filter(key -> !detached.contains(key));
  }
}
