// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples;

import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicLong;

/** A thread-safe record of how often each seat was sold. */
final class Ledger {

  private final AtomicIntegerArray salesOfSeat;
  private final AtomicInteger sold = new AtomicInteger();
  private final AtomicInteger soldTwice = new AtomicInteger();
  private final AtomicLong lastToken = new AtomicLong(Long.MIN_VALUE);
  private final AtomicInteger tokensInOrder = new AtomicInteger();

  Ledger(int seats) {
    salesOfSeat = new AtomicIntegerArray(seats);
  }

  /** Records the sale of a seat, numbered from 1. */
  void sold(int seat) {
    sold.incrementAndGet();
    if (salesOfSeat.getAndIncrement(seat - 1) > 0) {
      soldTwice.incrementAndGet();
    }
  }

  /** Records a sale made under a lock with the given fencing token. */
  void sold(int seat, long fencingToken) {
    if (fencingToken > lastToken.getAndSet(fencingToken)) {
      tokensInOrder.incrementAndGet();
    }
    sold(seat);
  }

  /** Returns the number of sales, including duplicates. */
  int seatsSold() {
    return sold.get();
  }

  /** Returns the number of sales of a seat that was already sold. */
  int soldTwice() {
    return soldTwice.get();
  }

  /** Whether every sale had a fencing token higher than that of the sale before. */
  boolean fencingTokensIncrease() {
    return tokensInOrder.get() == sold.get();
  }
}
