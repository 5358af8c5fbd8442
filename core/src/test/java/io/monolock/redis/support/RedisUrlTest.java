// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lettuce.core.RedisURI;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class RedisUrlTest {

  private final RedisUrl parser = new RedisUrl("locks.url", "set locks.password");

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          redis://my_redis:7000                       | my_redis | 7000 | 0 |
          redis://my_redis/2                          | my_redis | 6379 | 2 |
          ' redis://cache:7000/ '                     | cache    | 7000 | 0 |
          rediss://app:p%23w+d@my_redis:7000/3        | my_redis | 7000 | 3 | p#w+d
          redis://app:p@ss@cache:7000/3               | cache    | 7000 | 3 | p@ss
          redis://:p:ss@[::1]:7000                    | [::1]    | 7000 | 0 | p:ss
          redis://cache:7000?clientName=app@node&db=4 | cache    | 7000 | 4 |
          redis://cache?libraryName=app@node          | cache    | 6379 | 0 |
          redis://:pw@cache:7000?owner=team@example   | cache    | 7000 | 0 | pw
          redis://cache:/%33                          | cache    | 6379 | 3 |
          redis://my%5Fredis:007000                   | my_redis | 7000 | 0 |
          valkey://:valkey@valkey:7000/3              | valkey   | 7000 | 3 | valkey
          """)
  @SuppressWarnings("deprecation") // Lettuce 6.6 has no replacement
  void readsAddressDatabaseAndPassword(
      String url, String host, int port, int database, String password) {
    RedisURI uri = parser.parse(url);

    assertThat(uri)
        .extracting(RedisURI::getHost, RedisURI::getPort, RedisURI::getDatabase)
        .containsExactly(host, port, database);
    assertThat(uri.getCredentialsProvider().resolveCredentials().block().getPassword())
        .isEqualTo(password == null ? null : password.toCharArray());
  }

  @ParameterizedTest
  @CsvSource({
    "valkeys://cache, true",
    "rediss://cache?ssl=true, true",
    "valkey://cache, false",
    "redis://cache?ssl=false&tls=0, false",
    "redis://cache?ssl=, false",
    "redis://cache?clientName=ssl=true, false"
  })
  void schemeDecidesAboutTls(String url, boolean usesTls) {
    assertThat(parser.parse(url).isSsl()).isEqualTo(usesTls);
  }

  @Test
  void readsSentinelsWithUnderscores() {
    RedisURI uri = parser.parse("redis-sentinel://:p@ss@s_1:7001,s_2:7002/3#orders");

    assertThat(uri.getSentinels())
        .map(each -> each.getHost() + " " + each.getPort())
        .containsExactly("s_1 7001", "s_2 7002");
    assertThat(uri)
        .extracting(RedisURI::getSentinelMasterId, RedisURI::getDatabase, RedisURI::isSsl)
        .containsExactly("orders", 3, false);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "redis-sentinel://one:7001#db1@internal",
        "redis-sentinel://one#db1%40internal",
        "rediss-sentinel://app:p@ss@one:7001,two:7002/3#db1@internal",
        "redis-sentinel://one?sentinelMasterId=db1@internal"
      })
  void primaryNameMayContainAtSign(String url) {
    assertThat(parser.parse(url).getSentinelMasterId()).isEqualTo("db1@internal");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"one:26379", "10.0.0.1:7001", "[::1]:7001", "one:7001,two:7002", ":pw@one:7001"})
  void primaryNameMayContainAddress(String sentinels) {
    assertThat(parser.parse("redis-sentinel://" + sentinels + "#db@node:1").getSentinelMasterId())
        .isEqualTo("db@node:1");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          redis://secret?a=b@cache                  | %3F
          redis-sentinel://app:1?secret@cache#main  | %3F
          redis-sentinel://app:1#secret@cache?sentinelMasterId=main | %23
          redis-sentinel://app:1#secret@one:7001    | %23
          redis-sentinel://secret#1@one,two         | %23
          redis-sentinel://:a@secret#1@one/0        | %23
          redis://app:1?a=secret@cache:7000         | %3F
          redis-socket://:a/secret@/run/redis.sock  | %2F
          redis://cache;password=secret             | exactly one host
          redis://app:secret#1@cache:7000           | %23
          redis://app:123#secret@cache              | %23
          redis://app:123/secret@cache              | %2F
          redis://app:123?secret@cache              | %3F
          redis://app:a@secret#b@cache              | %23
          redis-sentinel://:secret#1@cache#orders   | percent-encode
          redis://app:secret%@cache                 | percent-encode
          redis://app:my secret@cache               | percent-encode
          "redis://app:secret@cache"                | quotes
          redis://app:secret                        | numeric port
          redis://app:secret@one:7000,two:7000      | exactly one host
          redis://app:secret@my_redis:70000         | port is not between
          redis://app:secret@cache/db3              | database is not a number
          redis-sentinel://app:secret@cache         | master-name
          http://app:secret@cache                   | scheme
          cache:6379                                | does not start with redis://
          cache                                     | scheme is missing
          10.0.0.1:6379                             | scheme is missing
          my_redis:6379/0                           | scheme is missing
          [::1]:6379                                | scheme is missing
          app:secret@cache:6379                     | scheme is missing
          cache:6380,password=secret,ssl=True       | scheme is missing
          redis://:secret@cache/0?ssl=true          | start it with rediss://
          redis://:secret@cache?db=1&tls=True       | start it with rediss://
          redis://:secret@cache?SSL=1;db=1          | start it with rediss://
          redis://:secret@cache?useSsl=yes          | start it with rediss://
          redis://:secret@cache?ssl_cert_reqs=CERT_REQUIRED | start it with rediss://
          valkey://:secret@cache?tls                | start it with rediss://
          redis-sentinel://:secret@one?ssl=true#a   | start it with rediss-sentinel://
          ''                                        | does not start with redis://
          """)
  void invalidUrlIsRejectedWithCauseButWithoutPassword(String url, String cause) {
    assertThatThrownBy(() -> parser.parse(url))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContainingAll("locks.url", cause)
        .hasMessageNotContaining("secret")
        .hasNoCause();
  }
}
