// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Timing.EXPIRING_LEASE;
import static io.monolock.migration.comparison.Timing.REFRESHED_LEASE;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.quorum.QuorumLockStore;
import io.monolock.shedlock.MonolockLockProvider;
import io.monolock.store.LockStore;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.function.UnaryOperator;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** An application instance that uses ShedLock. */
record JobInstance(Deployment deployment, ExtensibleLockProvider provider, Runnable shutdown) {

  static JobInstance start(Deployment deployment) {
    return start(deployment, deployment.redis().port());
  }

  /** The locker's TTL is shorter than an {@link Outage}, which must not affect a job. */
  static JobInstance start(Deployment deployment, int port) {
    return deployment.usesMonolock()
        ? adapter(deployment, deployment.store(port), EXPIRING_LEASE, provider -> provider)
        : original(deployment, port);
  }

  static JobInstance withShortLease(Deployment deployment, Duration ttl) {
    int port = deployment.redis().port();
    return deployment.usesMonolock()
        ? adapter(deployment, deployment.store(port), ttl, provider -> provider.shortLease(true))
        : original(deployment, port);
  }

  /**
   * The quorum refuses a TTL above {@link Timing#REFRESHED_LEASE}. The original uses one server.
   */
  static JobInstance onQuorum(Deployment deployment, List<RedisServer> servers) {
    if (!deployment.usesMonolock()) {
      return start(deployment);
    }
    LockStore quorum =
        QuorumLockStore.builder(
                servers.stream().map(server -> deployment.store(server.port())).toList(),
                REFRESHED_LEASE)
            .memberTimeout(Duration.ofSeconds(2))
            .restartedMembersVoteAtOnce(true)
            .build();
    return adapter(deployment, quorum, REFRESHED_LEASE, provider -> provider);
  }

  private static JobInstance original(Deployment deployment, int port) {
    LettuceConnectionFactory factory = deployment.connectionFactory(port);
    return new JobInstance(deployment, new RedisLockProvider(factory), factory::destroy);
  }

  private static JobInstance adapter(
      Deployment deployment,
      LockStore store,
      Duration ttl,
      UnaryOperator<MonolockLockProvider> settings) {
    ReactiveLocker locker = deployment.locker(store, LockOptions.of(ttl));
    return new JobInstance(
        deployment,
        settings.apply(new MonolockLockProvider(locker, "default")),
        () -> locker.close().block());
  }

  /** Returns a new scheduler thread of this instance. */
  Job job(String name) {
    return new Job(provider, deployment.worker(name));
  }

  /** Returns a job that has started with {@link Timing#LONG_LEASE} as its {@code lockAtMostFor}. */
  Job runningJob() throws Exception {
    Job job = job("first");
    job.trigger().expect("runs");
    return job;
  }

  void shutDown() {
    shutdown.run();
  }
}
