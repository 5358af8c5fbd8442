// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.world.Command;

/** No extension is sent for a handle that has ended. */
final class NoExtensionAfterEnd extends Invariant {

  private static final long MAX_MEMBER_DELAY = 5_000_000_000L;

  NoExtensionAfterEnd(Checker checker) {
    super(checker);
  }

  @Override
  void sent(Command command) {
    if (command.kind() != Command.Kind.EXTEND) {
      return;
    }
    TokenHistory history = checker.history(command.token());
    if (!history.hasValidHandle()
        && history.attaching == 0
        && !history.isTokenSupplied
        && !mayAwaitEarlierReply(history)
        && !completesDetach(command, history)
        && !mayAwaitAnotherSlot(command)
        && !hasJustLostAnotherSlot(history)) {
      violated("an ended handle is extended", command.token(), command.toString());
    }
  }

  /** A member that has missed a detaching release gets an extension for the rest of its time. */
  private boolean completesDetach(Command command, TokenHistory history) {
    return checker.servers.size() > 1
        && command.time().toNanos() <= checker.keptForReceiver(history);
  }

  /** The slots that a caller has are extended before it gets its handle. */
  private boolean mayAwaitAnotherSlot(Command command) {
    return checker.settings.capabilities().partitions()
        && checker.calls.stream()
            .anyMatch(
                call ->
                    call.instance.process().equals(command.process())
                        && checker.spansSlots(call)
                        && call.keys.overlaps(command.keys())
                        && !call.isOver()
                        && !call.hasLock());
  }

  /** One extension goes to all slots, and the first reply can come before the last is sent. */
  private boolean hasJustLostAnotherSlot(TokenHistory history) {
    return history.handles.stream()
        .anyMatch(
            handle ->
                checker.spansSlots(handle.call)
                    && handle.invalidSince == 0
                    && history.releaseSentAt < handle.deliveredAt);
  }

  /** A command to a member is delayed while that member has not replied to an earlier one. */
  private boolean mayAwaitEarlierReply(TokenHistory history) {
    long cutoff = checker.world.now() - MAX_MEMBER_DELAY;
    return checker.servers.size() > 1
        && history.handles.stream()
            .anyMatch(handle -> handle.invalidSince == 0 || handle.invalidSince > cutoff);
  }
}
