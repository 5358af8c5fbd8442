// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks.refusal;

import static java.util.stream.Collectors.joining;

import java.util.List;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;
import org.springframework.core.annotation.Order;

/** Shows the causes and the fixes of a refused startup as two lists with the same numbers. */
@Order(0) // before Spring Boot's own analyzers
final class RefusalAnalyzer extends AbstractFailureAnalyzer<StartupRefusedException> {

  @Override
  protected FailureAnalysis analyze(Throwable failure, StartupRefusedException refused) {
    List<Refusal> refusals = refused.refusals();
    return new FailureAnalysis(
        numbered(refusals, Refusal::cause), numbered(refusals, Refusal::fix), refused);
  }

  private static String numbered(List<Refusal> refusals, Function<Refusal, String> text) {
    return IntStream.range(0, refusals.size())
        .mapToObj(i -> (refusals.size() > 1 ? (i + 1) + ". " : "") + text.apply(refusals.get(i)))
        .collect(joining(System.lineSeparator()));
  }
}
