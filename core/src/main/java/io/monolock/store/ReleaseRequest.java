// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import java.time.Duration;

/**
 * One release of keys.
 *
 * @param keys the keys
 * @param token the owner token of the holder
 * @param keepFor zero to delete the keys; otherwise their new TTL, which may be shorter or longer
 *     than the current one
 * @param detaches whether the keys are kept for another process. It may extend them once the
 *     release has succeeded, so a store must not repeat the release in the background.
 */
public record ReleaseRequest(LockKeys keys, String token, Duration keepFor, boolean detaches) {

  /**
   * Creates a release after which no process continues the lock.
   *
   * @param keys the keys
   * @param token the owner token of the holder
   * @param keepFor zero to delete the keys; otherwise their new TTL
   */
  public ReleaseRequest(LockKeys keys, String token, Duration keepFor) {
    this(keys, token, keepFor, false);
  }

  /** Returns a description without the token. */
  @Override
  public String toString() {
    return "ReleaseRequest[keys=%s, keepFor=%s, detaches=%s]".formatted(keys, keepFor, detaches);
  }
}
