// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockNotAcquiredException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.webmvc.test.autoconfigure.WebMvcTest;
import org.springframework.context.annotation.Import;
import org.springframework.test.web.servlet.assertj.MockMvcTester;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

@WebMvcTest
@Import(WebMvcSliceTest.Tickets.class)
class WebMvcSliceTest {

  @SpringBootConfiguration
  @EnableAutoConfiguration
  static class App {}

  @RestController
  static class Tickets {
    @GetMapping("/ticket")
    String buy() {
      return CompletableFuture.<String>failedFuture(
              new LockNotAcquiredException(Set.of("seat"), 1, Duration.ZERO, Duration.ofSeconds(5)))
          .join();
    }
  }

  @Test
  void busyLockReturns423WithRetryAfter(@Autowired MockMvcTester mvc) {
    assertThat(mvc.get().uri("/ticket")).hasStatus(423).hasHeader("Retry-After", "5");
  }
}
