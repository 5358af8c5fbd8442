// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.chaos.LossyFailover.Period;
import org.junit.jupiter.api.Test;

class ReplicaMonitorTest {

  private static final long SECOND = 1_000_000_000;

  private final ReplicaMonitor monitor = new ReplicaMonitor(1);

  /** Polls once a second a primary whose offset grows by one each time. */
  private void poll(int... replicaOffsets) {
    for (int i = 1; i <= replicaOffsets.length; i++) {
      String info =
          "role:master slave0:state=online,offset="
              + replicaOffsets[i - 1]
              + " master_repl_offset:"
              + i;
      monitor.onPolled(info, (i - 1) * SECOND, i * SECOND);
    }
  }

  @Test
  void replicaThatIsBrieflyBehindStillProtectsGrants() {
    poll(1, 1, 1, 1, 1, 6);

    assertThat(monitor.unprotected()).isEmpty();
  }

  @Test
  void replicaThatStaysBehindDoesNot() {
    poll(1, 1, 1, 1, 1, 1, 1, 8);

    assertThat(monitor.unprotected()).containsExactly(new Period(5 * SECOND, 10 * SECOND));
  }

  @Test
  void newPrimaryIsUnprotectedUntilItsReplicaHasAcknowledged() {
    poll(0, 2);

    assertThat(monitor.unprotected()).containsExactly(new Period(0, 4 * SECOND));
  }
}
