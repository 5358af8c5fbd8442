// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.spring.Locked;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.sql.Timestamp;
import java.time.Instant;
import java.time.LocalDate;
import java.util.Calendar;
import java.util.Collection;
import java.util.Date;
import java.util.List;
import java.util.TimeZone;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.support.StaticListableBeanFactory;
import reactor.core.publisher.Mono;

/** Equal values have one text in a key, in every process; values that have none are refused. */
class KeyTextsTest {

  private static final Instant NOON = Instant.parse("2026-03-01T12:00:00.123Z");

  @Locked(keys = "#value")
  Mono<String> work(Object value) {
    return Mono.empty();
  }

  private Collection<String> keys(String expression, Object value) throws Exception {
    return KeyExpressions.parse(
            "@Locked on work",
            "",
            List.of(expression),
            getClass().getDeclaredMethod("work", Object.class),
            new StaticListableBeanFactory())
        .evaluate(this, new Object[] {value});
  }

  private void hasText(Object value, String text) throws Exception {
    assertThat(keys("#value", value)).containsExactly(text);
    assertThat(keys("'a:' + #value", value)).containsExactly("a:" + text);
    assertThat(keys("#value + ':a'", value)).containsExactly(text + ":a");
  }

  private void hasNoText(Object value) {
    for (String expression : List.of("#value", "'a:' + #value", "#value + ':a'")) {
      assertThatThrownBy(() -> keys(expression, value))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("@Locked on work: the expression \"" + expression + "\"")
          .hasMessageContaining("got " + value.getClass().getTypeName());
    }
  }

  private enum Hall {
    GREAT {
      @Override
      public String toString() {
        return "the great hall";
      }
    }
  }

  @Test
  void simpleValuesHaveOne() throws Exception {
    hasText("b", "b");
    hasText(7L, "7");
    hasText(0.5, "0.5");
    hasText(new UUID(1, 2), "00000000-0000-0001-0000-000000000002");
    hasText(LocalDate.of(2026, 3, 1), "2026-03-01");
    hasText(Hall.GREAT, "GREAT");
  }

  @Test
  void aDateHasTheSameOneInEveryTimeZone() throws Exception {
    TimeZone before = TimeZone.getDefault();
    try {
      for (String zone : List.of("UTC", "Asia/Tokyo")) {
        TimeZone.setDefault(TimeZone.getTimeZone(zone));
        hasText(Date.from(NOON), "2026-03-01T12:00:00.123Z");
        hasText(Timestamp.from(NOON), "2026-03-01T12:00:00.123Z");
        hasText(java.sql.Date.valueOf("2026-03-01"), "2026-03-01");
        hasText(java.sql.Time.valueOf("12:00:00"), "12:00:00");
      }
    } finally {
      TimeZone.setDefault(before);
    }
  }

  @Test
  void anAddressHasTheSameOneWithAndWithoutItsName() throws Exception {
    hasText(address("shop.example"), "10.0.0.1");
    hasText(address(null), "10.0.0.1");
  }

  private static InetAddress address(String name) throws UnknownHostException {
    return InetAddress.getByAddress(name, new byte[] {10, 0, 0, 1});
  }

  private static final class Order {}

  private record Labelled(String status) {}

  @Test
  void otherObjectsHaveNone() {
    hasNoText(new Order());
    hasNoText(new Labelled("new"));
    hasNoText(Calendar.getInstance());
    hasNoText(new byte[] {1, 2, 3});
  }

  /** Their order may differ, and {@code 'a:1,2'} would not exclude {@code 'a:1'}. */
  @Test
  void severalValuesAreNotPartOfOneText() throws Exception {
    assertThat(keys("#value", List.of(1, 2))).containsExactly("1", "2");
    assertThat(keys("#value.!['a:' + #this]", List.of(1, 2))).containsExactly("a:1", "a:2");
    assertThatThrownBy(() -> keys("'a:' + #value", List.of(1, 2)))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void whatIsNoTextIsConvertedAsEver() throws Exception {
    assertThat(keys("'abc'.substring(#value)", "1")).containsExactly("bc");
    assertThat(keys("'order:'.concat(#value)", 7L)).containsExactly("order:7");
  }
}
