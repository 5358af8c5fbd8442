// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks.refusal;

/**
 * One reason why a lock would not protect the application.
 *
 * @param cause what is wrong and where, in full sentences
 * @param fix what to change, in full sentences
 */
public record Refusal(String cause, String fix) {

  @Override
  public String toString() {
    return cause + " " + fix;
  }
}
