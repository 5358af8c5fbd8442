// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.util.function.Consumer;

/** Holds one reply or all replies until it is released; used by the event loop of its proxy. */
final class ReplyHold implements HeldReplies {

  private final boolean onlyOne;
  private final Consumer<ReplyHold> onRelease;
  private int countdown;
  private volatile boolean holding;

  private ReplyHold(int countdown, boolean onlyOne, Consumer<ReplyHold> onRelease) {
    this.countdown = countdown;
    this.onlyOne = onlyOne;
    this.onRelease = onRelease;
  }

  static ReplyHold ofAll(Consumer<ReplyHold> onRelease) {
    return new ReplyHold(1, false, onRelease);
  }

  static ReplyHold ofOne(int number, Consumer<ReplyHold> onRelease) {
    return new ReplyHold(number, true, onRelease);
  }

  /** Counts a newly arrived reply and returns whether to hold it. */
  boolean catches() {
    if (countdown > 0) {
      countdown--;
    } else if (onlyOne) {
      return false;
    }
    holding |= countdown == 0;
    return countdown == 0;
  }

  void released() {
    holding = false;
  }

  @Override
  public boolean isHolding() {
    return holding;
  }

  @Override
  public void release() {
    onRelease.accept(this);
  }
}
