// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop.live;

/**
 * A round of sales with its own seats. Either all of its sales are locked or none, so duplicates
 * can be attributed to one mode.
 *
 * @param number the round number, starting at 1
 * @param locked whether each sale is made under the lock of its show
 */
record Evening(long number, boolean locked) {

  static final Evening FIRST = new Evening(1, true);

  Evening next(boolean locked) {
    return new Evening(number + 1, locked);
  }

  /** The name of the show on this evening. */
  String of(String show) {
    return show + "-" + number;
  }

  String mode() {
    return locked ? "locked" : "unlocked";
  }

  String asText() {
    return number + " " + mode();
  }

  static Evening parse(String text) {
    return new Evening(
        Long.parseLong(text.substring(0, text.indexOf(' '))), text.endsWith(" locked"));
  }
}
