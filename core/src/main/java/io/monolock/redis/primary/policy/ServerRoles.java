// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary.policy;

import io.monolock.redis.primary.policy.Observation.Connected;
import io.monolock.redis.primary.policy.Observation.Disconnected;
import io.monolock.redis.primary.policy.Observation.Lookup;
import io.monolock.redis.primary.policy.Observation.Primary;
import io.monolock.redis.primary.policy.Observation.Replica;
import io.monolock.redis.primary.policy.Observation.Report;
import io.monolock.redis.primary.policy.Observation.Unreachable;
import io.monolock.redis.support.Address;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The policy without Sentinels: each configured URI nominates at most one primary, and the store
 * uses it unless another is nominated too.
 *
 * <p>{@link #apply} changes only a copy, so every instance that a caller sees is immutable.
 */
public final class ServerRoles implements PrimaryPolicy {
  private static final int MAX_UPSTREAMS = 32;
  private static final int MAX_FORMER = 16;

  /**
   * A configured URI.
   *
   * @param mayFollow whether its settings may be used at an address that a replica reports
   */
  public record Uri(Address address, boolean isHostName, boolean mayFollow) {}

  private final List<Uri> uris;
  private final boolean isList;
  private final Map<Address, Lookups> lookups = new LinkedHashMap<>();
  private final Map<Endpoint, Report> reports = new LinkedHashMap<>();

  /** The servers that the store has left while they were primaries. */
  private final List<String> former = new ArrayList<>();

  private final List<Warning> warnings = new ArrayList<>();
  private Set<Endpoint> monitored = Set.of();
  private Decision decision = new Decision.None(null);
  private @Nullable Primary chosen;
  private @Nullable Long firstAnswerAt;
  private boolean isConnected;
  private long term;
  private long now;

  private ServerRoles(List<Uri> uris, boolean isList) {
    this.uris = uris;
    this.isList = isList;
  }

  /**
   * Returns the initial state.
   *
   * @param isList whether to monitor all servers; a single URI is monitored only while in doubt
   */
  public static PrimaryPolicy of(List<Uri> uris, boolean isList) {
    ServerRoles initial = new ServerRoles(uris, isList);
    uris.forEach(uri -> initial.lookups.put(uri.address, Lookups.of(uri.address, uri.isHostName)));
    initial.decide();
    return initial;
  }

  @Override
  public PrimaryPolicy apply(Observation observation, long now) {
    ServerRoles next = copyAt(now);
    next.record(observation);
    next.decide();
    if (observation instanceof Connected connection && next.isChosen(connection.primary())) {
      next.isConnected = true;
      next.decide();
    }
    return next;
  }

  private ServerRoles copyAt(long time) {
    ServerRoles copy = new ServerRoles(uris, isList);
    copy.lookups.putAll(lookups);
    copy.reports.putAll(reports);
    copy.former.addAll(former);
    copy.monitored = monitored;
    copy.chosen = chosen;
    copy.firstAnswerAt = firstAnswerAt;
    copy.isConnected = isConnected;
    copy.term = term;
    copy.now = time;
    return copy;
  }

  private void record(Observation observation) {
    if (observation instanceof Lookup lookup) {
      lookups.computeIfPresent(lookup.name(), (name, known) -> known.with(lookup.endpoints(), now));
    } else if (observation instanceof Connected connection) {
      // A connection by name is a lookup too, and a newer one.
      Endpoint endpoint = connection.primary().endpoint();
      lookups.computeIfPresent(
          endpoint.name(),
          (name, known) ->
              known.latest().contains(endpoint) ? known : known.with(List.of(endpoint), now));
      record(connection.primary());
    } else if (observation instanceof Disconnected) {
      isConnected = false;
      reports.keySet().retainAll(monitored);
    } else if (observation instanceof Report report) {
      if (report instanceof Replica replica) {
        recordDemotion(replica);
      }
      if (firstAnswerAt == null && !(report instanceof Unreachable)) {
        firstAnswerAt = now;
      }
      reports.put(report.endpoint(), report);
    }
  }

  /** A demotion ends the server's claim at all its endpoints. */
  private void recordDemotion(Replica replica) {
    reports.values().removeIf(r -> r instanceof Primary p && p.server().equals(replica.server()));
    // A replica at the same endpoint may be another server, as long as the chosen one works.
    if (chosen != null
        && (chosen.server().equals(replica.server())
            || (!isConnected && chosen.endpoint().equals(replica.endpoint())))) {
      leave();
    }
  }

  private void leave() {
    chosen = null;
    isConnected = false;
    term++;
  }

  private void decide() {
    warnings.clear();
    boolean waits = waitsForFirstAnswers();
    List<Primary> nominees =
        distinct(lookups.values().stream().flatMap(name -> nominee(name).stream()));
    Set<Endpoint> upstreams = nominees.isEmpty() && !waits ? upstreams() : Set.of();
    if (nominees.isEmpty()) {
      nominees = distinct(reportsOn(upstreams, Primary.class));
    }

    if (nominees.size() > 1) {
      suspend(new Decision.Conflict(nominees.stream().map(Primary::endpoint).toList()));
    } else if (nominees.size() == 1 && !waits) {
      use(nominees.get(0));
    } else if (chosen != null && isConnected) {
      use(chosen);
      warnOfReplicas();
    }
    monitored = endpointsToMonitor(upstreams);
    if (nominees.size() < 2 && (waits || (nominees.isEmpty() && !isConnected))) {
      decision =
          isList || !monitored.isEmpty()
              ? new Decision.None(waits ? null : whyNone())
              : new Decision.Try(Endpoint.of(uris.get(0).address));
    }
    reports.values().removeIf(report -> !isCurrent(report));
  }

  private boolean waitsForFirstAnswers() {
    return isList
        && chosen == null
        && (firstAnswerAt == null || now - firstAnswerAt < GRACE.toNanos())
        && lookups.values().stream().anyMatch(this::isPending);
  }

  private boolean isPending(Lookups name) {
    return name.latest().isEmpty() || !reports.keySet().containsAll(name.latest());
  }

  private Optional<Primary> nominee(Lookups name) {
    Optional<Primary> best =
        reportsOn(candidates(name), Primary.class)
            .min(
                Comparator.comparing((Primary primary) -> !isChosen(primary))
                    .thenComparing(primary -> primary.endpoint().toString()));
    // A stale DNS answer must not undo a failover.
    if (best.isPresent() && former.contains(best.get().server())) {
      List<Endpoint> recent = name.recent(now);
      return chosenAmong(recent).or(() -> best.filter(any -> reports.keySet().containsAll(recent)));
    }
    return best;
  }

  /** Until a new address is identified, the previous ones stand for the name. */
  private List<Endpoint> candidates(Lookups name) {
    return isPending(name) && reportsOn(name.latest(), Primary.class).findAny().isEmpty()
        ? name.recent(now)
        : name.latest();
  }

  /** Follows each replica to its upstream, and further while that is a replica too. */
  private Set<Endpoint> upstreams() {
    List<Endpoint> chain = new ArrayList<>(configured().toList());
    int configured = chain.size();
    for (int i = 0; i < chain.size() && chain.size() < configured + MAX_UPSTREAMS; i++) {
      Endpoint endpoint = chain.get(i);
      Address upstream =
          reports.get(endpoint) instanceof Replica replica ? replica.upstream() : null;
      if (upstream == null || chain.stream().anyMatch(known -> isAt(known, upstream))) {
        continue;
      }
      if (uris.stream().anyMatch(uri -> uri.address.equals(endpoint.origin()) && uri.mayFollow)) {
        chain.add(new Endpoint(endpoint.origin(), upstream, null));
      } else if (!isConnected) {
        warnings.add(
            new Warning(
                endpoint.name() + " is a replica of " + upstream,
                "that is not a configured server, so credentials are not sent there. List it in RedisLockStore.create(client, uris), or enable followWithCredentials"));
      }
    }
    return new LinkedHashSet<>(chain.subList(configured, chain.size()));
  }

  private static boolean isAt(Endpoint endpoint, Address address) {
    return endpoint.name().equals(address) || endpoint.address().equals(address);
  }

  private void suspend(Decision.Conflict conflict) {
    if (chosen != null) {
      leave();
    }
    decision = conflict;
    warnings.add(new Warning("Locking is suspended", "" + conflict.failure().getMessage()));
  }

  private void use(Primary primary) {
    if (chosen != null && !isChosen(primary)) {
      former.remove(chosen.server());
      former.add(chosen.server());
      former.subList(0, Math.max(0, former.size() - MAX_FORMER)).clear();
      leave();
    }
    chosen = primary;
    decision = new Decision.Use(primary.endpoint(), primary.server());
    for (Lookups name : lookups.values()) {
      List<Unreachable> failures = reportsOn(name.latest(), Unreachable.class).toList();
      if (!failures.isEmpty() && failures.size() == name.latest().size()) {
        warnings.add(
            new Warning(
                "Cannot check whether %s leads to another primary, so locks stay on the current one"
                    .formatted(name.name()),
                "" + failures.get(0).failure().getMessage()));
      }
    }
  }

  private void warnOfReplicas() {
    if (lookups.values().stream().noneMatch(this::isPending)) {
      reportsOn(configured().toList(), Replica.class)
          .map(replica -> replica.endpoint().name() + " leads to a replica")
          .map(problem -> new Warning(problem, "locks stay on the primary that is connected"))
          .forEach(warnings::add);
    }
  }

  private Set<Endpoint> endpointsToMonitor(Set<Endpoint> upstreams) {
    Set<Endpoint> all = new LinkedHashSet<>();
    lookups.values().forEach(name -> all.addAll(isList ? name.recent(now) : inDoubt(name)));
    all.addAll(upstreams);
    return all;
  }

  /** A single URI costs no connection while it leads to the chosen server. */
  private List<Endpoint> inDoubt(Lookups name) {
    List<Endpoint> recent = name.recent(now);
    if (!isConnected) {
      boolean searches =
          !monitored.isEmpty() || reportsOn(recent, Replica.class).findAny().isPresent();
      return searches ? recent : List.of();
    }
    boolean leadsToChosen = chosenAmong(name.latest()).isPresent();
    return recent.stream()
        .filter(endpoint -> !isChosen(reports.get(endpoint)))
        .filter(
            endpoint ->
                !leadsToChosen
                    || (monitored.contains(endpoint) && !name.latest().contains(endpoint)))
        .toList();
  }

  /** A report is kept while it is renewed, or while a data connection vouches for its server. */
  private boolean isCurrent(Report report) {
    return monitored.contains(report.endpoint())
        || (isChosen(report)
            && lookups.values().stream().anyMatch(name -> name.remembers(report.endpoint())));
  }

  private @Nullable StoreFailure whyNone() {
    List<StoreFailure> failures =
        reportsOn(monitored, Unreachable.class).map(Unreachable::failure).toList();
    if (lookups.values().stream().anyMatch(name -> name.latest().isEmpty())
        || !reports.keySet().containsAll(monitored)
        || failures.stream().anyMatch(StoreFailure::isInDoubt)) {
      return null;
    }
    // A permanent error is more informative than a refused connection to another address.
    StoreFailure cause =
        failures.stream().min(Comparator.comparing(StoreFailure::isTransient)).orElse(null);
    List<Endpoint> replicas = reportsOn(monitored, Replica.class).map(Replica::endpoint).toList();
    if (replicas.isEmpty()) {
      return cause;
    }
    return new StoreFailure(
        Reason.SERVER_STATE,
        true,
        "No reachable server is the primary: %s are READONLY replicas; promote one or add the primary to the list"
            .formatted(replicas),
        cause);
  }

  private Stream<Endpoint> configured() {
    return lookups.values().stream().flatMap(name -> candidates(name).stream());
  }

  private <T extends Report> Stream<T> reportsOn(Collection<Endpoint> endpoints, Class<T> type) {
    return endpoints.stream().map(reports::get).filter(type::isInstance).map(type::cast);
  }

  private Optional<Primary> chosenAmong(List<Endpoint> endpoints) {
    return reportsOn(endpoints, Primary.class).filter(this::isChosen).findFirst();
  }

  private boolean isChosen(@Nullable Report report) {
    return chosen != null
        && report instanceof Primary primary
        && primary.server().equals(chosen.server());
  }

  private static List<Primary> distinct(Stream<Primary> primaries) {
    Map<String, Primary> byServer = new LinkedHashMap<>();
    primaries.forEach(primary -> byServer.putIfAbsent(primary.server(), primary));
    return List.copyOf(byServer.values());
  }

  @Override
  public Decision decision() {
    return decision;
  }

  @Override
  public long term() {
    return term;
  }

  @Override
  public Set<Endpoint> monitored() {
    return Set.copyOf(monitored);
  }

  @Override
  public List<Warning> warnings() {
    return List.copyOf(warnings);
  }
}
