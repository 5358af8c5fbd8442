// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.actuate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import io.micrometer.core.instrument.MeterRegistry;
import io.monolock.spring.Locked;
import io.monolock.spring.WebApp;
import io.monolock.spring.jobs.ManualScheduler;
import java.util.Map;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.test.web.reactive.server.WebTestClient.ResponseSpec;

class JobsEndpointTest {

  private static final String PATH = "/actuator/lockedjobs";

  static class Reports {
    @Scheduled(cron = "0 0 * * * *")
    @Locked(key = "hourly-report")
    public void write() {
      throw new IllegalStateException("secret");
    }
  }

  @EnableScheduling
  @EnableAutoConfiguration
  static class App {
    @Bean
    Reports reports() {
      return new Reports();
    }

    @Bean
    ManualScheduler taskScheduler() {
      return new ManualScheduler("2030-01-01T11:59:00Z");
    }
  }

  @AutoClose private WebApp app;

  private void start(String stack, boolean mayPause) {
    app =
        WebApp.start(
            App.class,
            "spring.main.web-application-type=" + stack,
            "management.endpoints.web.exposure.include=lockedjobs",
            "monolock.metadata=shop@a",
            mayPause ? "monolock.endpoint.job-pause-enabled=true" : "unused=1");
  }

  private String read() {
    return body(app.client().get().uri(PATH).exchange(), 200);
  }

  private String pause(int status, Map<String, String> request) {
    return body(app.client().post().uri(PATH).bodyValue(request).exchange(), status);
  }

  private String resume(int status) {
    return body(app.client().delete().uri(PATH + "?job=reports.write").exchange(), status);
  }

  private static String body(ResponseSpec response, int status) {
    return response
        .expectStatus()
        .isEqualTo(status)
        .expectBody(String.class)
        .returnResult()
        .getResponseBody();
  }

  @Test
  void showsAJobAndItsLastRunButWritesNothingByDefault() {
    start("reactive", false);
    assertThat(read())
        .contains("reports.write", "hourly-report", "cron 0 0 * * * *", "\"running\":false");

    assertThatIllegalStateException()
        .isThrownBy(() -> app.bean(ManualScheduler.class).fire("write"));

    assertThat(read())
        .contains(
            "2030-01-01T12:00:00Z",
            "shop@a",
            "durationMillis",
            "failed",
            "java.lang.IllegalStateException")
        .doesNotContain("secret");
    assertThat(pause(403, Map.of("job", "reports.write"))).contains("job-pause-enabled");
    assertThat(resume(403)).contains("job-pause-enabled");
    assertThat(app.bean(MeterRegistry.class).get("monolock.job.last.success").timeGauge().value())
        .isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"reactive", "servlet"})
  void pausesAndResumesAJob(String stack) {
    start(stack, true);

    assertThat(pause(200, Map.of("job", "reports.write"))).contains("\"paused\":true");
    app.bean(ManualScheduler.class).fire("write");
    assertThat(app.bean(MeterRegistry.class).get("monolock.job.paused").counter().count()).isOne();
    assertThat(pause(200, Map.of("job", "reports.write", "duration", "2h")))
        .containsPattern("\"pausedForMillis\":7\\d{6}\\b");
    assertThat(pause(400, Map.of("job", "reports.write", "duration", "30"))).contains("unit", "30");
    assertThat(pause(404, Map.of("job", "other"))).contains("reports.write");
    assertThat(resume(200)).contains("\"paused\":false");
  }
}
