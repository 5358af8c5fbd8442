// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class SharedWindowTest {

  private final SharedWindow window = new SharedWindow();

  private long size() {
    return IntStream.range(0, 100).filter(window::hasRoom).count();
  }

  @Test
  void readerOpensTheWindowFullyUntilItIsClosed() {
    window.onGranted(LockOptions.UNLIMITED, false, true);
    assertThat(size()).isEqualTo(32);

    window.close();
    assertThat(size()).isZero();
  }

  @Test
  void windowGrowsWithEachFreePermitAfterTheFirst() {
    for (int expected = 0; expected < 4; expected++) {
      window.onGranted(8, false, false);
      assertThat(size()).isEqualTo(expected);
    }
  }

  @Test
  void transferredOrContestedPermitsDoNotOpenTheWindow() {
    for (int i = 0; i < 4; i++) {
      window.onGranted(8, true, false);
      window.onGranted(8, false, true);
    }

    assertThat(size()).isZero();
  }

  @Test
  void concurrentTransfersStopWhenAnotherProcessWaits() {
    assertThat(window.allowsConcurrentTransfer(true)).isTrue();

    window.onTransferRefused();

    assertThat(window.allowsConcurrentTransfer(true)).isFalse();
  }
}
