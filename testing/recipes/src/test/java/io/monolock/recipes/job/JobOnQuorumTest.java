// SPDX-License-Identifier: Apache-2.0
package io.monolock.recipes.job;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.ReactiveLocker;
import io.monolock.quorum.QuorumLockStore;
import io.monolock.reactor.Job;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/** One member misses a write and returns with the old value, and then another one fails. */
@Tag("thorough")
class JobOnQuorumTest {

  private static final Duration HOUR = Duration.ofHours(1);

  private final Instant start = Instant.now();
  private final List<RedisServer> servers = Stream.generate(RedisServer::start).limit(3).toList();
  private final List<FaultProxy> links = servers.stream().map(FaultProxy::before).toList();
  private final List<RedisLockStore> members =
      links.stream().map(link -> RedisLockStore.create(link.uri())).toList();
  private ReactiveLocker locker;

  /** Several, because a wrong choice between two members is right half of the time. */
  private List<Job> jobs;

  @BeforeEach
  void start() {
    QuorumLockStore store =
        QuorumLockStore.builder(members, HOUR.multipliedBy(3))
            .memberTimeout(Duration.ofSeconds(5))
            .build();
    store.declareNew().block();
    locker =
        ReactiveLocker.builder(store)
            .commandTimeout(Duration.ofSeconds(20))
            .closeTimeout(Duration.ZERO)
            .build();
    jobs = IntStream.range(0, 8).mapToObj(number -> Job.of(locker, "report:" + number)).toList();
  }

  @AfterEach
  void stop() {
    locker.close().block();
    links.forEach(FaultProxy::close);
    servers.forEach(RedisServer::close);
  }

  private void whileFirstMemberIsAway(Runnable writes) {
    links.get(0).refuse();
    links.get(0).cut();
    writes.run();
    links.get(0).accept();
    await().ignoreExceptions().until(() -> members.get(0).health().block() != null);
    links.get(1).refuse();
    links.get(1).cut();
  }

  private boolean runs(Job job, int hour) {
    return job.runAt(start.plus(HOUR.multipliedBy(hour)), HOUR, Mono.just(true))
        .blockOptional()
        .isPresent();
  }

  @Test
  void occurrenceIsNotRepeated() {
    assertThat(jobs).allMatch(job -> runs(job, 0));

    whileFirstMemberIsAway(() -> assertThat(jobs).allMatch(job -> runs(job, 1)));

    assertThat(jobs).noneMatch(job -> runs(job, 1));
  }

  @Test
  void pauseHolds() {
    jobs.forEach(job -> job.resume().block());

    whileFirstMemberIsAway(() -> jobs.forEach(job -> job.pause().block()));

    assertThat(jobs).noneMatch(job -> runs(job, 0) || runs(job, 1));
  }

  @Test
  void pauseThatReachedOnlyOneMemberHasNoEffect() {
    jobs.subList(0, 4).forEach(job -> job.resume().block());
    ReactiveLocker member = ReactiveLocker.create(RedisLockStore.create(servers.get(0).uri()));
    IntStream.range(0, 8).forEach(number -> Job.of(member, "report:" + number).pause().block());
    member.close().block();

    assertThat(jobs).allMatch(job -> runs(job, 0) && runs(job, 1));
  }

  @Test
  void resumptionHolds() {
    jobs.forEach(job -> job.pause().block());

    whileFirstMemberIsAway(() -> jobs.forEach(job -> job.resume().block()));

    assertThat(jobs).noneMatch(job -> job.status().block().paused());
  }
}
