// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary.policy;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Runs the policies through seeded histories of failovers, outages and DNS changes. */
class PrimaryPolicyPropertiesTest {
  private static final int SEEDS = Integer.getInteger("policy.seeds", 250);
  private static final List<String> SERVERS = List.of("a", "b", "c");
  private static final List<String> SETUPS =
      List.of("a", "a!", "db", "db!", "a,b,c", "a,db", "db,db2!");

  @Test
  void runningAndNewStoresAgreeOnStableServers() {
    Set<String> outcomes = new HashSet<>();
    for (int seed = 0; seed < SEEDS; seed++) {
      World world = new World(seed, true);
      Store running = world.history();
      Store fresh = new Store(world);
      running.settle();
      fresh.settle();

      String expected = fresh.script.decision();
      outcomes.add(expected);
      if (Set.of("A", "B", "C", "conflict").contains(expected)) {
        assertThat(running.script.decision()).as(running::describe).isEqualTo(expected);
      } else if (running.connectedTo == null) {
        assertThat(running.script.decision()).as(running::describe).isIn("try", "wait", "none");
      }
    }
    assertThat(outcomes)
        .containsExactlyInAnyOrder("A", "B", "C", "conflict", "try", "wait", "none");
  }

  @Test
  void solePrimaryIsNeverLeft() {
    for (int seed = 0; seed < SEEDS; seed++) {
      Store store = new World(seed, false).history();

      assertThat(store.timesLeft).as(store::describe).isZero();
    }
  }

  @Test
  void workingPrimaryIsLeftOnlyOnEvidence() {
    int timesLeft = 0;
    for (int seed = 0; seed < SEEDS; seed++) {
      Store store = new World(seed, true).history();

      assertThat(store.leftWithoutEvidence).as(store::describe).isFalse();
      timesLeft += store.timesLeft;
    }
    assertThat(timesLeft).isGreaterThan(SEEDS / 10);
  }

  @Test
  void runningAndNewStoresAgreeIfAMajorityOfSentinelsDoes() {
    for (int seed = 0; seed < SEEDS; seed++) {
      Random random = new Random(seed * 0x9E3779B97F4A7C15L);
      int listed = 1 + random.nextInt(5);
      PolicyScript running = new PolicyScript("" + listed);
      for (int step = 0; step < 30; step++) {
        running.run(randomVote(random, random.nextInt(listed)));
        running.run(List.of("+300", "+300", "failed").get(random.nextInt(3)));
      }
      // The majority agrees on the address and the epoch; the others vote at random.
      String agreed = " names " + SERVERS.get(random.nextInt(3)) + " " + random.nextInt(4);
      List<String> stable = new ArrayList<>();
      IntStream.range(0, listed)
          .forEach(
              each -> stable.add(each <= listed / 2 ? each + agreed : randomVote(random, each)));
      if (hasTie(stable)) {
        continue;
      }
      PolicyScript fresh = new PolicyScript("" + listed);

      for (PolicyScript script : List.of(running, fresh)) {
        Collections.shuffle(stable, random);
        script.run(String.join(";", stable));
      }

      assertThat(running.decision()).as("seed %d: %s", seed, stable).isEqualTo(fresh.decision());
    }
  }

  /** Two addresses in one epoch that is higher than the majority's, which Sentinel rules out. */
  private static boolean hasTie(List<String> votes) {
    List<String[]> named =
        votes.stream().map(vote -> vote.split(" ")).filter(words -> words.length > 3).toList();
    String[] majority = named.get(0);
    List<String[]> ahead =
        named.stream()
            .filter(words -> !words[3].equals("?") && words[3].compareTo(majority[3]) > 0)
            .toList();
    return ahead.stream()
        .anyMatch(one -> ahead.stream().anyMatch(b -> one[3].equals(b[3]) && !one[2].equals(b[2])));
  }

  @Test
  void minorityWithoutAHigherEpochNeverMovesAWorkingPrimary() {
    for (int seed = 0; seed < SEEDS; seed++) {
      Random random = new Random(seed * 0x9E3779B97F4A7C15L);
      int listed = 3 + random.nextInt(3);
      PolicyScript script = new PolicyScript("" + listed);
      IntStream.range(0, listed).forEach(each -> script.run(each + " names a 3"));
      script.run("connect a A");

      for (int step = 0; step < 30; step++) {
        script.run(randomVote(random, random.nextInt((listed - 1) / 2)) + "; +300; failed");
      }

      assertThat(script.policy().term()).as("seed %d", seed).isZero();
    }
  }

  private static String randomVote(Random random, int sentinel) {
    if (random.nextInt(5) == 0) {
      return sentinel + (random.nextBoolean() ? " down" : " silent");
    }
    return "%d names %s %s%s"
        .formatted(
            sentinel,
            SERVERS.get(random.nextInt(3)),
            random.nextInt(5) == 0 ? "?" : "" + random.nextInt(4),
            random.nextInt(4) == 0 ? " down" : "");
  }

  /** Three servers. The addresses 1 and 4 of a name lead to a, 2 and 5 to b, and 3 and 6 to c. */
  private static final class World {
    final int seed;
    final Random random;
    final String setup;
    final boolean hasFailovers;

    /** A server without an entry is a primary. */
    final Map<String, String> upstreams = new HashMap<>(Map.of("b", "a", "c", "a"));

    final Map<String, Integer> dns = new HashMap<>(Map.of("db", 1, "db2", 2));
    final Map<String, String> outages = new HashMap<>();

    World(int seed, boolean hasFailovers) {
      this.seed = seed;
      this.random = new Random(seed * 0x9E3779B97F4A7C15L);
      this.setup = SETUPS.get(seed % SETUPS.size());
      this.hasFailovers = hasFailovers;
    }

    Store history() {
      Store store = new Store(this);
      store.settle();
      for (int step = 0; step < 40; step++) {
        change();
        for (int action = random.nextInt(6); action > 0; action--) {
          store.act();
        }
      }
      return store;
    }

    private void change() {
      String server = SERVERS.get(random.nextInt(3));
      String other = SERVERS.get(random.nextInt(3));
      switch (random.nextInt(hasFailovers ? 6 : 4)) {
        case 0 -> dns.put(random.nextBoolean() ? "db" : "db2", 1 + random.nextInt(6));
        case 1 -> outages.put(server, random.nextBoolean() ? "down" : "silent");
        case 2, 3 -> outages.remove(server);
        case 4 -> upstreams.remove(server);
        default -> upstreams.compute(server, (any, old) -> server.equals(other) ? old : other);
      }
    }

    String serverAt(String endpoint) {
      return endpoint.contains("/")
          ? SERVERS.get((endpoint.charAt(endpoint.length() - 1) - '1') % 3)
          : endpoint.substring(0, 1);
    }
  }

  /** Simulates the monitors and data connections of a store. An outage spares open connections. */
  private static final class Store {
    final World world;
    final PolicyScript script;
    final List<String> log = new ArrayList<>();

    /** For each endpoint, the server last seen there as a primary. */
    final Map<String, String> claims = new HashMap<>();

    String connectedTo;
    int timesLeft;
    boolean leftWithoutEvidence;

    Store(World world) {
      this.world = world;
      this.script = new PolicyScript(world.setup);
    }

    void act() {
      switch (world.random.nextInt(8)) {
        case 0, 1 -> lookUp(world.random.nextInt(5) == 0);
        case 2, 3 ->
            endpoints().stream().filter(any -> world.random.nextBoolean()).forEach(this::monitor);
        case 4, 5 -> call();
        case 6 -> observe("+" + world.random.nextInt(3_000));
        default -> disconnect(world.random.nextInt(3) == 0);
      }
    }

    void settle() {
      for (int second = 0; second < 8; second++) {
        lookUp(false);
        endpoints().forEach(this::monitor);
        call();
        observe("+1000");
      }
    }

    private List<String> endpoints() {
      return script.policy().monitored().stream().map(Store::notation).sorted().toList();
    }

    private static String notation(Endpoint endpoint) {
      boolean isUpstream = !endpoint.name().equals(endpoint.origin());
      return PolicyScript.name(endpoint) + (isUpstream ? "@" + endpoint.origin() : "");
    }

    private void lookUp(boolean fails) {
      for (String name : List.of("db", "db2")) {
        if (world.setup.contains(name)) {
          observe(name + "=" + (fails ? "" : world.dns.get(name)));
        }
      }
    }

    private void monitor(String endpoint) {
      String server = world.serverAt(endpoint);
      claims.remove(endpoint);
      if (world.outages.containsKey(server)) {
        observe(endpoint + " " + world.outages.get(server));
      } else if (world.upstreams.containsKey(server)) {
        observe(endpoint + " follows " + world.upstreams.get(server));
      } else {
        claims.put(endpoint, server);
        observe(endpoint + " is " + identity(server));
      }
    }

    private void call() {
      if (connectedTo == null) {
        connect();
      }
      if (connectedTo != null && world.upstreams.containsKey(world.serverAt(connectedTo))) {
        String endpoint = connectedTo;
        connectedTo = null;
        claims.remove(endpoint);
        observe(endpoint + " demoted " + identity(world.serverAt(endpoint)));
      }
    }

    private void connect() {
      Decision decision = script.policy().decision();
      String endpoint;
      if (decision instanceof Decision.Use use) {
        endpoint = notation(use.endpoint());
      } else if (decision instanceof Decision.Try only) {
        String name = notation(only.endpoint());
        endpoint = name.startsWith("db") ? name + "/" + world.dns.get(name) : name;
      } else {
        return;
      }
      String server = world.serverAt(endpoint);
      if (!world.outages.containsKey(server)) {
        claims.put(endpoint, server);
        observe("connect " + endpoint + " " + identity(server));
        connectedTo = script.decision().equals(identity(server)) ? endpoint : null;
      }
    }

    private void disconnect(boolean really) {
      if (really && connectedTo != null) {
        connectedTo = null;
        observe("disconnect");
      }
    }

    private void observe(String observation) {
      long term = script.policy().term();
      log.add(observation);
      script.run(observation);
      if (connectedTo == null) {
        return;
      }
      String server = world.serverAt(connectedTo);
      if (script.policy().term() != term || !script.decision().equals(identity(server))) {
        timesLeft++;
        leftWithoutEvidence |= claims.values().stream().allMatch(server::equals);
        connectedTo = null;
      }
    }

    private static String identity(String server) {
      return server.toUpperCase(Locale.ROOT);
    }

    String describe() {
      return "seed " + world.seed + ", " + world.setup + ": " + String.join("; ", log);
    }
  }
}
