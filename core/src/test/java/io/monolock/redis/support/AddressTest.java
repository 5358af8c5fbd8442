// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class AddressTest {

  @ParameterizedTest
  @ValueSource(
      strings = {"my_cache.example", "10.0.0.1", "::1", "[fe80::1%eth0]", "::ffff:1.2.3.4"})
  void hostIsShown(String host) {
    assertThat(new Address(host, 7000)).hasToString(host + ":7000");
  }

  @ParameterizedTest
  @ValueSource(strings = {"app:secret", ":se:cret", "secret@cache", "cache,password=secret"})
  void hostContainingUriPartsIsRedacted(String host) {
    assertThat(new Address(host, 7000)).hasToString("<malformed host>:7000");
    assertThat(new Address(host, 0)).hasToString("<malformed host>:0");
  }

  @Test
  void socketPathIsShown() {
    assertThat(Address.ofSocket("/run/redis.sock")).hasToString("/run/redis.sock");
  }

  @Test
  void addressOfUriWithoutHostCanBePrinted() {
    assertThat(new Address(null, 0)).hasToString("null:0");
  }
}
