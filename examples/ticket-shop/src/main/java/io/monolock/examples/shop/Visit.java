// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop;

import java.time.Duration;

/**
 * The result of one buyer's purchase.
 *
 * @param end the outcome
 * @param refusals the number of 423 (Locked) responses
 * @param took the duration of the last request
 */
public record Visit(End end, int refusals, Duration took) {

  /** The outcome of a purchase. */
  public enum End {
    /** The buyer got a ticket. */
    SERVED,
    /** There was no seat left. */
    SOLD_OUT,
    /** Every attempt received status 423. */
    REFUSED,
    /** The buyer disconnected before the response. */
    LEFT,
    /** The shop returned an unexpected status. */
    FAILED
  }
}
