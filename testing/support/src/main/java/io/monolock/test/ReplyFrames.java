// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

/**
 * Scans a RESP2 or RESP3 stream byte by byte to find where replies begin.
 *
 * <p>It buffers nothing and only counts the values that remain in the current frame. An aggregate
 * adds its declared size, and an attribute adds its entries, which precede the value that it
 * belongs to. A push message is a separate frame but not a reply. After non-RESP data, such as the
 * snapshot that a replica receives, no more replies are detected.
 */
final class ReplyFrames {

  private enum Part {
    TYPE,
    NUMBER,
    TEXT,
    BODY,
    NOT_RESP
  }

  private static final String SIMPLE_TYPES = "+-:_#,(";
  private static final String BULK_TYPES = "$=!";
  private static final String AGGREGATE_TYPES = "*~>%|";

  private Part part = Part.TYPE;
  private long remainingValues;
  private long remainingBytes;
  private char type;
  private long number;
  private boolean negative;

  /** Returns whether the byte would start a reply if it came next in the stream. */
  boolean beginsReply(byte next) {
    return isBetween() && next != '>' && isType((char) next);
  }

  /** Returns whether the stream is between two frames. */
  boolean isBetween() {
    return remainingValues == 0 && part == Part.TYPE;
  }

  /** Consumes the next byte of the stream. */
  void accept(byte next) {
    switch (part) {
      case TYPE -> type((char) next);
      case NUMBER -> number((char) next);
      case TEXT -> {
        if (next == '\n') {
          endValue();
        }
      }
      case BODY -> {
        remainingBytes--;
        if (remainingBytes == 0) {
          endValue();
        }
      }
      case NOT_RESP -> {}
    }
  }

  private static boolean isType(char next) {
    return (SIMPLE_TYPES + BULK_TYPES + AGGREGATE_TYPES).indexOf(next) >= 0;
  }

  private void type(char next) {
    if (!isType(next)) {
      part = Part.NOT_RESP;
      return;
    }
    if (remainingValues == 0) {
      remainingValues = 1;
    }
    type = next;
    number = 0;
    negative = false;
    part = SIMPLE_TYPES.indexOf(next) >= 0 ? Part.TEXT : Part.NUMBER;
  }

  private void number(char next) {
    if (next == '-') {
      negative = true;
    } else if (next >= '0' && next <= '9') {
      number = number * 10 + (next - '0');
    } else if (next == '\n') {
      endNumber();
    } else if (next != '\r') {
      part = Part.NOT_RESP;
    }
  }

  private void endNumber() {
    if (negative) {
      endValue();
    } else if (BULK_TYPES.indexOf(type) >= 0) {
      remainingBytes = number + 2;
      part = Part.BODY;
    } else {
      remainingValues += type == '%' || type == '|' ? 2 * number : number;
      if (type == '|') {
        part = Part.TYPE;
      } else {
        endValue();
      }
    }
  }

  private void endValue() {
    remainingValues--;
    part = Part.TYPE;
  }
}
