// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

/** Every subscriber receives one terminal signal. {@link CallRecorder} checks that none follows. */
final class SingleTermination extends Invariant {

  SingleTermination(Checker checker) {
    super(checker);
  }

  @Override
  void ended(Call call) {
    boolean isSingle = call.kind != Call.Kind.SCOPE && call.kind != Call.Kind.WHILE_HELD;
    if (isSingle && call.values.size() > 1) {
      violated("several values of " + call.kind, call.keys.asList().get(0), call.toString());
    }
  }

  @Override
  void onEnd() {
    for (Call call : checker.calls) {
      if (!call.isOver() && !call.instance.process().isDead()) {
        violated("no terminal signal for " + call.kind, call.keys.asList().get(0), call.toString());
      }
    }
  }
}
