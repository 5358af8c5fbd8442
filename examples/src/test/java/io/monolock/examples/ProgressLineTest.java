// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

class ProgressLineTest {

  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final StringWriter screen = new StringWriter();
  private final AtomicInteger calls = new AtomicInteger();
  private final Sinks.Many<Integer> printed = Sinks.many().replay().all();

  @Test
  void printsLineEverySecondAndOnCompletion() {
    long start = System.nanoTime();

    run(false, untilLine(1));

    assertThat(Duration.ofNanos(System.nanoTime() - start))
        .isGreaterThanOrEqualTo(Duration.ofSeconds(1));
    assertThat(screen.toString().lines()).containsExactly("line 1", "line 2");
  }

  @Test
  void rewritesLineInPlaceAndEndsWithNewline() {
    run(true, untilLine(2));

    assertThat(calls).hasValueGreaterThan(1);
    assertThat(screen)
        .asString()
        .startsWith("\r\u001B[Kline 1\r\u001B[Kline 2")
        .endsWith("line " + calls + System.lineSeparator())
        .containsOnlyOnce(System.lineSeparator());
  }

  @Test
  void printsNewlineWhenWorkFails() {
    assertThatIllegalStateException()
        .isThrownBy(() -> run(true, Mono.error(new IllegalStateException("broken"))))
        .withMessage("broken");

    assertThat(screen).hasToString(System.lineSeparator());
  }

  private Mono<String> untilLine(int number) {
    return printed.asFlux().take(number).then(Mono.just("result"));
  }

  private String nextLine() {
    int number = calls.incrementAndGet();
    printed.tryEmitNext(number).orThrow();
    return "line " + number;
  }

  private void run(boolean rewriting, Mono<String> work) {
    ProgressLine progress = new ProgressLine(new PrintWriter(screen), rewriting);
    String result = progress.during(work, this::nextLine).block(LIMIT);
    assertThat(result).isEqualTo("result");
  }
}
