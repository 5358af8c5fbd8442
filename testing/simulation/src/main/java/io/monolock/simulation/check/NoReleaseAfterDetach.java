// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.world.Command;

/** After detaching, only a process that has received the token since then releases it. */
final class NoReleaseAfterDetach extends Invariant {

  NoReleaseAfterDetach(Checker checker) {
    super(checker);
  }

  @Override
  void sent(Command command) {
    TokenHistory history = checker.history(command.token());
    if ((command.kind() == Command.Kind.RELEASE || command.kind() == Command.Kind.TRANSFER)
        && history.detachedAt >= 0
        && !isFromReceiver(command, history.detachedAt)) {
      violated(
          "the giver releases again" + checker.settings.kind(),
          command.token(),
          command + " in " + command.process());
    }
  }

  private boolean isFromReceiver(Command command, long detachedAt) {
    return checker.calls.stream()
        .anyMatch(
            call ->
                call.kind == Call.Kind.ATTACH
                    && call.requestedAt > detachedAt
                    && call.instance.process() == command.process()
                    && call.options.token().orElseThrow().equals(command.token()));
  }
}
