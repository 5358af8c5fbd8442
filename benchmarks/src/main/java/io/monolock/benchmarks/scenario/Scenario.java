// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import io.monolock.benchmarks.report.Results;
import io.monolock.benchmarks.report.Section;
import java.io.IOException;

/** A measurement and its part of the performance page. */
interface Scenario {

  /** Measures the contenders and adds the rounds to the bench. */
  void run(Bench bench) throws IOException;

  /** Turns stored results into tables and charts. */
  Section present(Results results);
}
