// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop;

/**
 * A sold ticket.
 *
 * @param show the show
 * @param seat the seat number, starting at 1
 * @param buyer the buyer's name
 */
public record Ticket(String show, long seat, String buyer) {}
