// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;

class ContextsTest {

  private static final Context CONTEXT = Context.of("key", "value");

  private final List<String> warnings = new ArrayList<>();

  @Test
  void currentReactorCausesNoWarning() {
    assertThat(Contexts.errorStopOf(Mono::onErrorStop, warnings::add).apply(CONTEXT))
        .isSameAs(CONTEXT);
    assertThat(warnings).isEmpty();
  }

  @Test
  void warnsIfOnErrorStopWritesNoContextEntry() {
    UnaryOperator<Context> errorStop = Contexts.errorStopOf(mono -> mono, warnings::add);

    assertThat(errorStop.apply(CONTEXT)).isSameAs(CONTEXT);
    assertThat(warnings).singleElement().asString().contains("no context entry", "onErrorContinue");
  }

  @Test
  void warnsIfOnErrorStopIsMissing() {
    UnaryOperator<Context> errorStop =
        Contexts.errorStopOf(
            mono -> {
              throw new NoSuchMethodError("onErrorStop");
            },
            warnings::add);

    assertThat(errorStop.apply(CONTEXT)).isSameAs(CONTEXT);
    assertThat(warnings).singleElement().asString().contains("NoSuchMethodError");
  }
}
