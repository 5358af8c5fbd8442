// SPDX-License-Identifier: Apache-2.0
/**
 * Waiting for several keys. Internal API.
 *
 * <p>{@link OverlapArbiter} orders the wait queues that have keys in common. {@link PartSequence}
 * acquires a lock whose keys are in several partitions of the store. The queues above are called
 * only through the interfaces that these two declare.
 *
 * <p>All mutable state is guarded by the engine lock.
 */
@NullMarked
package io.monolock.engine.multikey;

import org.jspecify.annotations.NullMarked;
