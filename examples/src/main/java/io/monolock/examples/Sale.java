// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples;

import java.time.Duration;

/**
 * The result of selling one show.
 *
 * @param ledger the recorded sales
 * @param time the elapsed time
 */
record Sale(Ledger ledger, Duration time) {}
