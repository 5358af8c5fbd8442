// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.LockLostException;
import io.monolock.internal.Text;
import io.monolock.internal.adapter.GrantedLock;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import reactor.core.publisher.Mono;

/**
 * The locks that a writable transaction has taken directly from a locker, and does not keep itself.
 * A release in an after-completion callback is correct, so only the commit can judge them.
 */
final class DirectLocks {

  private static final String OPT_OUT =
      " If the lock guards something else, set holdUntilCommit(false) in its options.";

  private final List<GrantedLock> locks = new ArrayList<>(); // guarded by this

  /**
   * One ended lock prevents the commit, so a loop that releases its locks does not collect them.
   */
  synchronized void watch(GrantedLock lock) {
    if (locks.isEmpty() || locks.get(locks.size() - 1).freedKeys().isEmpty()) {
      locks.add(lock);
    }
  }

  /** Fails if one of the locks has ended. */
  synchronized Mono<Void> verify(String transaction) {
    for (GrantedLock lock : locks) {
      Set<String> freed = lock.freedKeys();
      if (!freed.isEmpty()) {
        LockLostException loss = lock.lossUnlessReleased();
        String veto = "The transaction " + transaction + " cannot commit";
        return Mono.error(
            loss != null
                ? loss.withHint(veto + ", because it took that lock." + OPT_OUT)
                : new IllegalStateException(
                    veto
                        + ": the lock on "
                        + Text.shown(freed)
                        + " was taken in it and has already ended, so the next holder could miss"
                        + " its writes. Take the lock before this transaction begins, or use"
                        + " @Locked on a method that is blocking or reactive like the transaction."
                        + OPT_OUT));
      }
    }
    return Mono.empty();
  }
}
