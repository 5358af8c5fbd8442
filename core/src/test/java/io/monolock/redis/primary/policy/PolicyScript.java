// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary.policy;

import io.monolock.redis.primary.policy.Observation.ConnectFailed;
import io.monolock.redis.primary.policy.Observation.Connected;
import io.monolock.redis.primary.policy.Observation.Disconnected;
import io.monolock.redis.primary.policy.Observation.Lookup;
import io.monolock.redis.primary.policy.Observation.NoVote;
import io.monolock.redis.primary.policy.Observation.Primary;
import io.monolock.redis.primary.policy.Observation.Replica;
import io.monolock.redis.primary.policy.Observation.Tick;
import io.monolock.redis.primary.policy.Observation.Unreachable;
import io.monolock.redis.primary.policy.Observation.Vote;
import io.monolock.redis.support.Address;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Feeds a policy with observations in a short notation, separated by semicolons.
 *
 * <pre>
 * db=1,2  db=              the host name db has the addresses db/1 and db/2; its lookup fails
 * a is A                   the primary A is at the endpoint a
 * a follows b  a follows ? a replica, with or without its upstream
 * a demoted A              a connection that led to A finds a replica
 * a down  a silent         an endpoint refuses, or does not reply
 * connect a A              a data connection reaches A
 * disconnect  failed       the last data connection ends; a new one cannot be opened
 * 0 names a 5 [down]       Sentinel 0 names a in epoch 5; ? is a hidden epoch
 * 0 down  0 silent         a Sentinel gives no vote
 * +500                     milliseconds pass
 * </pre>
 *
 * Names that start with db are host names, and all others are IP addresses. An endpoint that is not
 * configured is an upstream of the first URI, or of b if it is written as c@b.
 */
final class PolicyScript {
  private final List<String> configured;
  private PrimaryPolicy policy;
  private long now;

  /** Takes "a" or "a,b", with an exclamation mark for a password, or a number of Sentinels. */
  PolicyScript(String setup) {
    boolean hasSentinels = Character.isDigit(setup.charAt(0));
    configured = hasSentinels ? List.of() : List.of(setup.replace("!", "").split(","));
    policy =
        hasSentinels
            ? SentinelVotes.of(Integer.parseInt(setup))
            : ServerRoles.of(
                configured.stream()
                    .map(
                        name ->
                            new ServerRoles.Uri(
                                address(name), name.startsWith("db"), !setup.endsWith("!")))
                    .toList(),
                configured.size() > 1);
  }

  PrimaryPolicy policy() {
    return policy;
  }

  PolicyScript run(String script) {
    Stream.of(script.split(";")).map(String::strip).filter(s -> !s.isEmpty()).forEach(this::step);
    return this;
  }

  private void step(String step) {
    if (step.startsWith("+")) {
      now += Duration.ofMillis(Long.parseLong(step)).toNanos();
    }
    policy = policy.apply(parse(step), now);
  }

  private Observation parse(String step) {
    String[] words = step.split("[ =]", -1);
    if (step.startsWith("+")) {
      return new Tick();
    }
    if (step.contains("=")) {
      return new Lookup(
          address(words[0]),
          Stream.of(words[1].split(",", -1))
              .filter(number -> !number.isEmpty())
              .map(number -> endpoint(words[0] + "/" + number))
              .toList());
    }
    return switch (words[0]) {
      case "connect" -> new Connected(new Primary(endpoint(words[1]), words[2]));
      case "disconnect" -> new Disconnected();
      case "failed" -> new ConnectFailed();
      default -> Character.isDigit(step.charAt(0)) ? vote(words) : report(words);
    };
  }

  private static Observation vote(String[] words) {
    int sentinel = Integer.parseInt(words[0]);
    if (!words[1].equals("names")) {
      return new NoVote(sentinel, failure(words[1]));
    }
    long epoch = words[3].equals("?") ? Vote.HIDDEN_EPOCH : Long.parseLong(words[3]);
    return new Vote(sentinel, address(words[2]), epoch, words.length > 4);
  }

  private Observation report(String[] words) {
    Endpoint endpoint = endpoint(words[0]);
    return switch (words[1]) {
      case "is" -> new Primary(endpoint, words[2]);
      case "follows" ->
          new Replica(endpoint, null, words[2].equals("?") ? null : address(words[2]));
      case "demoted" -> new Replica(endpoint, words[2], null);
      default -> new Unreachable(endpoint, failure(words[1]));
    };
  }

  private static StoreFailure failure(String kind) {
    Reason reason =
        switch (kind) {
          case "down" -> Reason.UNAVAILABLE;
          case "silent" -> Reason.TIMEOUT;
          default -> throw new IllegalArgumentException(kind);
        };
    return new StoreFailure(reason, true, kind, null);
  }

  private Endpoint endpoint(String text) {
    if (text.contains("@")) {
      String[] names = text.split("@", -1);
      return new Endpoint(address(names[1]), address(names[0]), null);
    }
    String[] parts = text.split("/", -1);
    Address name = address(parts[0]);
    if (parts.length > 1) {
      int port = Integer.parseInt(parts[1]);
      return Endpoint.of(name)
          .resolvedTo(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
    }
    return configured.isEmpty() || configured.contains(text)
        ? Endpoint.of(name)
        : new Endpoint(address(configured.get(0)), name, null);
  }

  /** A socket's address prints without a port, as the scripts write it. */
  private static Address address(String name) {
    return Address.ofSocket(name);
  }

  static String name(Endpoint endpoint) {
    return endpoint.name()
        + (endpoint.resolved() == null ? "" : "/" + endpoint.resolved().getPort());
  }

  /** Returns the server's identity, or with Sentinels its address, or the kind of decision. */
  String decision() {
    Decision decision = policy.decision();
    if (decision instanceof Decision.Use use) {
      return configured.isEmpty() ? name(use.endpoint()) : use.server();
    }
    if (decision instanceof Decision.None none) {
      return none.reason() == null ? "wait" : "none";
    }
    return decision instanceof Decision.Try ? "try" : "conflict";
  }

  String monitored() {
    return policy.monitored().stream()
        .map(PolicyScript::name)
        .sorted()
        .collect(Collectors.joining(" "));
  }
}
