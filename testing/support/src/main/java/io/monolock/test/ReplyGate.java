// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import io.netty.buffer.ByteBuf;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.Set;

/** Forwards the replies of one connection to its writer, unless they are held. */
final class ReplyGate {

  private final Faults faults;
  private final DelayedWriter writer;
  private final ReplyFrames frames = new ReplyFrames();
  private final Deque<ByteBuf> waiting = new ArrayDeque<>();
  private final Set<ReplyHold> closedBy = new HashSet<>();
  private boolean isReplyCounted;
  private boolean isEnded;

  ReplyGate(Faults faults, DelayedWriter writer) {
    this.faults = faults;
    this.writer = writer;
  }

  void send(ByteBuf bytes) {
    waiting.add(bytes);
    drain();
  }

  void end() {
    isEnded = true;
    drain();
  }

  void open(ReplyHold released) {
    if (closedBy.remove(released)) {
      drain();
    }
  }

  void close() {
    waiting.forEach(ByteBuf::release);
    waiting.clear();
  }

  private void drain() {
    while (closedBy.isEmpty() && !waiting.isEmpty()) {
      forwardUntilHeld(waiting.remove());
    }
    if (isEnded && waiting.isEmpty()) {
      isEnded = false;
      writer.end(faults.replyDelay);
    }
  }

  private void forwardUntilHeld(ByteBuf bytes) {
    for (int i = bytes.readerIndex(); i < bytes.writerIndex(); i++) {
      byte next = bytes.getByte(i);
      if (frames.beginsReply(next) && isHeld()) {
        forward(bytes.readRetainedSlice(i - bytes.readerIndex()));
        waiting.addFirst(bytes);
        return;
      }
      isReplyCounted = false;
      frames.accept(next);
    }
    forward(bytes);
  }

  /** Checks each hold only once per reply, even if the reply is held and examined again. */
  private boolean isHeld() {
    if (!isReplyCounted) {
      isReplyCounted = true;
      for (ReplyHold hold : faults.holds) {
        if (hold.catches()) {
          closedBy.add(hold);
        }
      }
    }
    return !closedBy.isEmpty();
  }

  private void forward(ByteBuf bytes) {
    if (bytes.isReadable()) {
      writer.send(bytes, faults.replyDelay);
    } else {
      bytes.release();
    }
  }
}
