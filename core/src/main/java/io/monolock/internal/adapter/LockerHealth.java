// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal.adapter;

import io.monolock.store.LockStore;
import java.util.List;

/** A locker as a health check sees it. No method calls the store. */
public interface LockerHealth {

  LockStore store();

  /** Describes each node's last failed acquisition, until that node works or 30 s have passed. */
  List<String> failedAcquisitions();
}
