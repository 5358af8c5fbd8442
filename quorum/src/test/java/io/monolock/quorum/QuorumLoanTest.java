// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.monolock.store.LoanContract;
import io.monolock.test.RedisMasters;
import org.junit.jupiter.api.Test;

class QuorumLoanTest extends QuorumTestBase {

  QuorumLoanTest(RedisMasters masters) {
    super(masters);
  }

  @Test
  void lastOfLenderAndLoanFreesEachKey() {
    LoanContract.assertLastHoldFreesEachKey(locker(), locker());
  }
}
