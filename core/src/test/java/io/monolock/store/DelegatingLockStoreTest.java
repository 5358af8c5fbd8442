// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.internal.store.DelegatingLockStore;
import java.lang.reflect.Method;
import org.junit.jupiter.api.Test;

class DelegatingLockStoreTest {

  /** A default method that is not forwarded silently disables a feature of the delegate. */
  @Test
  void onlyMethodsThatWouldBypassSubclassKeepTheirDefaults() {
    assertThat(DelegatingLockStore.class.getMethods())
        .filteredOn(Method::isDefault)
        .extracting(Method::getName)
        .containsExactlyInAnyOrder(
            "in", "weighted", "acquire", "park", "transfer", "transfer", "extendAll");
  }
}
