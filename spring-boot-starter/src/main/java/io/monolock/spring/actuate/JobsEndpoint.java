// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.actuate;

import static io.monolock.spring.actuate.LocksWebExtension.FORBIDDEN;
import static io.monolock.spring.actuate.LocksWebExtension.failure;
import static io.monolock.spring.actuate.LocksWebExtension.respond;

import io.monolock.reactor.Job;
import io.monolock.spring.jobs.ScheduledJob;
import io.monolock.spring.jobs.ScheduledJobs;
import io.monolock.spring.properties.EndpointProperties;
import io.monolock.spring.properties.PropertyUnits;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import org.springframework.boot.actuate.endpoint.OperationResponseBody;
import org.springframework.boot.actuate.endpoint.annotation.DeleteOperation;
import org.springframework.boot.actuate.endpoint.annotation.ReadOperation;
import org.springframework.boot.actuate.endpoint.annotation.WriteOperation;
import org.springframework.boot.actuate.endpoint.web.WebEndpointResponse;
import org.springframework.boot.actuate.endpoint.web.annotation.WebEndpoint;
import org.springframework.lang.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Shows the state of this application's jobs across all instances, and pauses them. The operations
 * block, as those of {@link LocksWebExtension} do.
 */
@WebEndpoint(id = "lockedjobs")
@SuppressWarnings("deprecation") // Spring Boot 3.5 does not recognize JSpecify's @Nullable
class JobsEndpoint {

  private final ScheduledJobs jobs;
  private final EndpointProperties properties;

  JobsEndpoint(ScheduledJobs jobs, EndpointProperties properties) {
    this.jobs = jobs;
    this.properties = properties;
  }

  @ReadOperation
  WebEndpointResponse<Object> jobs() {
    return respond(() -> describe(jobs.all()));
  }

  @WriteOperation
  WebEndpointResponse<Object> pause(String job, @Nullable String duration) {
    return change(
        job,
        stored ->
            duration == null
                ? stored.pause()
                : stored.pause(PropertyUnits.parse("duration", duration)));
  }

  @DeleteOperation
  WebEndpointResponse<Object> resume(String job) {
    return change(job, Job::resume);
  }

  private WebEndpointResponse<Object> change(String name, Function<Job, Mono<Void>> change) {
    if (!properties.jobPauseEnabled()) {
      return failure(
          FORBIDDEN, "Pausing is disabled. Set monolock.endpoint.job-pause-enabled=true.");
    }
    List<ScheduledJob> named = jobs.all().stream().filter(job -> job.name().equals(name)).toList();
    if (!named.isEmpty()) {
      return respond(
          () ->
              Flux.fromIterable(named)
                  .concatMap(job -> change.apply(job.stored()))
                  .then(describe(named)));
    }
    List<String> names = jobs.all().stream().map(ScheduledJob::name).toList();
    return failure(
        WebEndpointResponse.STATUS_NOT_FOUND, "job must be one of " + names + ", was " + name);
  }

  /** A job whose keys cannot be evaluated must not hide the others. */
  private static Mono<WebEndpointResponse<Object>> describe(List<ScheduledJob> jobs) {
    return Flux.fromIterable(jobs)
        .flatMapSequential(
            job ->
                Mono.<Object>defer(() -> describe(job))
                    .onErrorResume(
                        IllegalArgumentException.class,
                        e -> Mono.just(new Invalid(job.name(), e.getMessage()))))
        .collectList()
        .map(all -> LocksWebExtension.ok(new Jobs(all)));
  }

  private static Mono<State> describe(ScheduledJob job) {
    return job.stored()
        .status()
        .map(
            status ->
                new State(
                    job.name(),
                    List.copyOf(job.keys()),
                    job.schedules(),
                    status.running(),
                    status.paused(),
                    status.pausedFor().map(Duration::toMillis).orElse(null),
                    status.lastRun().map(Run::of).orElse(null),
                    status.lastSuccess().map(Instant::toString).orElse(null)));
  }

  record Jobs(List<Object> jobs) implements OperationResponseBody {}

  record Invalid(String name, @Nullable String error) {}

  record State(
      String name,
      List<String> keys,
      List<String> schedules,
      boolean running,
      boolean paused,
      @Nullable Long pausedForMillis,
      @Nullable Run lastRun,
      @Nullable String lastSuccess) {}

  record Run(
      String scheduledAt,
      String instance,
      String startedAt,
      @Nullable Long durationMillis,
      String outcome,
      @Nullable String exception) {

    static Run of(Job.Run run) {
      return new Run(
          run.scheduledAt().toString(),
          run.instance(),
          run.startedAt().toString(),
          run.duration().map(Duration::toMillis).orElse(null),
          run.outcome().name().toLowerCase(Locale.ROOT),
          run.exception().orElse(null));
    }
  }
}
