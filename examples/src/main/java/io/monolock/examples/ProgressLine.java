// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples;

import java.io.PrintWriter;
import java.time.Duration;
import java.util.function.Supplier;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/**
 * Prints progress, updating one line on an ANSI terminal and adding a line per second elsewhere.
 */
final class ProgressLine {

  private static final String ERASE_LINE = "\r\u001B[K";

  private final PrintWriter out;
  private final boolean rewriting;

  ProgressLine(PrintWriter out, boolean rewriting) {
    this.out = out;
    this.rewriting = rewriting;
  }

  /** Prints the line periodically while the work runs, and once more when it succeeds. */
  <T> Mono<T> during(Mono<T> work, Supplier<String> line) {
    Duration period = rewriting ? Duration.ofMillis(100) : Duration.ofSeconds(1);
    Scheduler screen = Schedulers.single();
    Mono<T> ticker =
        Flux.interval(period, screen).doOnNext(tick -> show(line.get())).then(Mono.never());
    return work.or(ticker)
        // after the last tick, which happens on the same thread
        .publishOn(screen)
        .doOnSuccess(result -> show(line.get()))
        .doOnTerminate(this::end);
  }

  private void show(String line) {
    out.print(rewriting ? ERASE_LINE + line : line + System.lineSeparator());
    out.flush();
  }

  private void end() {
    if (rewriting) {
      out.println();
      out.flush();
    }
  }
}
