// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

/** The contracts of a store that supports every lock type and listing. */
public interface AllStoreContracts
    extends LockStoreContract,
        SharingContract,
        PermitsContract,
        WeightsContract,
        TurnsContract,
        ListingContract {}
