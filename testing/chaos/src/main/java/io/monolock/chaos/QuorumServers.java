// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.quorum.QuorumLockStore;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.FaultProxy;
import io.monolock.test.KeyScanner;
import io.monolock.test.RedisMasters;
import io.monolock.test.RedisServer;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Three servers, with a proxy from each client to each server. A quorum tolerates data loss on only
 * one member, so the next member may lose data only after the previous one votes again.
 */
final class QuorumServers implements ChaosServers {

  private static final int MEMBERS = 3;
  private static final int ATTEMPTS = 20;

  /** A member determines the age of its data on its first request. Also covers clock skew. */
  private static final Duration FIRST_REQUEST_MARGIN = Duration.ofSeconds(1);

  /** Long enough for a client to acquire a lock and hold it for a while. */
  private static final Duration ACQUIRE_AND_HOLD_TIME = Duration.ofMillis(400);

  private final RedisMasters members =
      RedisMasters.start(
          MEMBERS, RedisServer.builder().config("appendonly", "yes").config("appendfsync", "no"));
  private final List<NamedProxy> proxies = new ArrayList<>();
  private final Set<ServerNode> unavailable = new HashSet<>();

  /** How long a member that has lost data does not vote. */
  private final Duration quarantine;

  private long nextDataLossAt = System.nanoTime();

  QuorumServers(int clients, boolean wipedVotes) {
    Duration longest = ChaosTopology.QUORUM.longestTtl();
    this.quarantine =
        wipedVotes ? Duration.ZERO : longest.plus(longest.dividedBy(50)).plus(FIRST_REQUEST_MARGIN);
    declareNew(longest);
    for (int client = 1; client <= clients; client++) {
      for (int member = 1; member <= MEMBERS; member++) {
        proxies.add(
            new NamedProxy(
                FaultProxy.before(members.node(member - 1).server()),
                String.format(Locale.ROOT, "client %d to member %d", client, member)));
      }
    }
  }

  private void declareNew(Duration longestTtl) {
    RedisClient client = RedisClient.create();
    QuorumLockStore store =
        QuorumLockStore.create(
            members.uris().stream()
                .map(uri -> RedisLockStore.create(client, RedisURI.create(uri)))
                .toList(),
            longestTtl);
    store.declareNew().retry(ATTEMPTS).then(store.close()).block(Duration.ofSeconds(30));
    client.shutdown(Duration.ZERO, Duration.ofSeconds(2));
  }

  @Override
  public String addressFor(int client) {
    return IntStream.range((client - 1) * MEMBERS, client * MEMBERS)
        .mapToObj(i -> proxies.get(i).proxy().uri())
        .collect(Collectors.joining(","));
  }

  @Override
  public List<NamedProxy> proxies() {
    return proxies;
  }

  @Override
  public List<Fault> faults() {
    List<Fault> faults =
        new ArrayList<>(List.of(this::restart, this::wipe, this::pause, this::flushScripts));
    // the hardest fault; inject it more often if there is no quarantine to wait for
    faults.addAll(
        Collections.nCopies(quarantine.isZero() ? 6 : 2, this::wipeWhileAnotherIsUnreachable));
    return faults;
  }

  private void restart(FaultInjector injector, int number, Duration time) {
    ServerNode member = memberAt(number);
    if (mayLoseData()) {
      injector.reportStart("kill a member, restart it", " " + nameAt(number), time);
      member.server().kill();
      unavailable.add(member);
      injector.healAfter(time, () -> bringBack(member, member.server()::restart));
    }
  }

  private void wipe(FaultInjector injector, int number, Duration time) {
    ServerNode member = memberAt(number);
    if (mayLoseData()) {
      injector.reportStart("kill a member, restart it empty", " " + nameAt(number), time);
      member.server().kill();
      unavailable.add(member);
      injector.healAfter(time, () -> bringBack(member, member.server()::restartEmpty));
    }
  }

  /** Most clients' grants then reach only two members, and one of those loses its data. */
  private void wipeWhileAnotherIsUnreachable(FaultInjector injector, int number, Duration time) {
    ServerNode member = memberAt(number + 1);
    if (mayLoseData()) {
      Duration before = ACQUIRE_AND_HOLD_TIME.plus(time.dividedBy(4));
      injector.reportStart(
          "drop requests to a member, wipe another member",
          String.format(
              Locale.ROOT,
              " %s except those of client %d, %s",
              nameAt(number),
              number / MEMBERS + 1,
              nameAt(number + 1)),
          before);
      List<FaultProxy> proxiesOfOthers =
          IntStream.range(0, proxies.size())
              .filter(i -> i % MEMBERS == number % MEMBERS && i != number)
              .mapToObj(i -> proxies.get(i).proxy())
              .toList();
      proxiesOfOthers.forEach(proxy -> proxy.dropRequests(true));
      unavailable.add(member);
      injector.healAfter(before, () -> bringBack(member, member.server()::restartEmpty));
      injector.healAfter(
          before.plus(ACQUIRE_AND_HOLD_TIME),
          () -> proxiesOfOthers.forEach(proxy -> proxy.dropRequests(false)));
    }
  }

  private void pause(FaultInjector injector, int number, Duration time) {
    ServerNode member = memberAt(number);
    if (unavailable.isEmpty()) {
      injector.reportStart("pause a member", " " + nameAt(number), time);
      member.server().pause();
      unavailable.add(member);
      injector.healAfter(
          time,
          () -> {
            member.server().resume();
            unavailable.remove(member);
          });
    }
  }

  private void flushScripts(FaultInjector injector, int number, Duration time) {
    if (unavailable.isEmpty()) {
      injector.report("flush scripts");
      for (ServerNode member : members.nodes()) {
        var unused = member.server().command("SCRIPT", "FLUSH");
      }
    }
  }

  private boolean mayLoseData() {
    return unavailable.isEmpty() && System.nanoTime() - nextDataLossAt > 0;
  }

  private void bringBack(ServerNode member, Runnable restart) {
    restart.run();
    unavailable.remove(member);
    nextDataLossAt = System.nanoTime() + quarantine.toNanos();
  }

  private ServerNode memberAt(int number) {
    return members.node(number % MEMBERS);
  }

  private static String nameAt(int number) {
    return "" + (number % MEMBERS + 1);
  }

  @Override
  public List<String> keys() {
    return members.nodes().stream()
        .flatMap(member -> KeyScanner.of(member.server()).matching("*").stream())
        .toList();
  }

  @Override
  public void close() {
    proxies.forEach(proxy -> proxy.proxy().close());
    members.close();
  }
}
