// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lettuce.core.RedisURI;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.SocketAddressResolver;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.store.LockStore;
import io.netty.resolver.NoopAddressResolverGroup;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.SocketAddress;
import java.time.Duration;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import reactor.core.publisher.Mono;

/** Misplaced passwords appear in no log, exception or failure analysis. */
@ExtendWith(OutputCaptureExtension.class)
class PasswordRedactionTest {

  /** Fails as a lookup would, so that no misread host is contacted. */
  static class Offline {
    @Bean(destroyMethod = "shutdown")
    ClientResources resources() {
      return ClientResources.builder()
          .addressResolverGroup(NoopAddressResolverGroup.INSTANCE)
          .socketAddressResolver(
              new SocketAddressResolver() {
                @Override
                public SocketAddress resolve(RedisURI uri) {
                  throw new IllegalArgumentException("Cannot resolve " + uri.getHost());
                }
              })
          .build();
    }
  }

  private static ConfigurableApplicationContext start(String... properties) {
    return new SpringApplicationBuilder(
            Offline.class, DataRedisAutoConfiguration.class, MonolockAutoConfiguration.class)
        .web(WebApplicationType.NONE)
        .properties("spring.main.banner-mode=off")
        .properties(properties)
        .run();
  }

  private static String trace(Throwable error) {
    var text = new StringWriter();
    error.printStackTrace(new PrintWriter(text));
    return text.toString();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "monolock.redis.url=redis://:hunter@${missing.host}",
        "monolock.redis.password=hunter${monolock.redis.password}",
        "monolock.redis=redis://:hunter@cache.invalid",
        "monolock.redis.sentinel=redis-sentinel://:hunter@cache.invalid#orders",
        "monolock.redis.database=redis://:hunter@cache.invalid",
        "spring.data.redis.url=redis://hunter:4711#x@cache.invalid:7000"
      })
  void startupFailureNamesPropertyWithoutPassword(String property, CapturedOutput output) {
    assertThatThrownBy(() -> start(property).close())
        .hasStackTraceContaining(property.substring(0, property.indexOf('=')))
        .satisfies(e -> assertThat(trace(e) + output).doesNotContain("hunter"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "spring.data.redis.host=redis://:hunter@cache.invalid",
        "spring.data.redis.host=cache.invalid,password=hunter",
        "spring.data.redis.cluster.nodes=hunter@cache.invalid:7000",
        "spring.data.redis.sentinel.nodes=hunter@cache.invalid:7000 spring.data.redis.sentinel.master=hunter@a"
      })
  void malformedHostIsNotShown(String properties, CapturedOutput output) {
    try (ConfigurableApplicationContext context = start(properties.split(" "))) {
      Mono<?> health = context.getBean(LockStore.class).health();

      assertThatThrownBy(() -> health.block(Duration.ofSeconds(20)))
          .satisfies(e -> assertThat(trace(e) + output).doesNotContain("hunter"))
          .hasStackTraceContaining("the host is malformed");
    }
  }
}
