// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.SlotHash;
import io.lettuce.core.cluster.models.partitions.Partitions;
import io.lettuce.core.cluster.models.partitions.RedisClusterNode;
import io.lettuce.core.cluster.models.partitions.RedisClusterNode.NodeFlag;
import io.monolock.redis.Topology.Purpose;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Which master of a cluster has which hash slot, as far as is known.
 *
 * <p>Lettuce is asked for it, when it is first needed and whenever a server shows that it is out of
 * date. That takes long while a server hangs, so only calls for which no server is known wait for
 * it. What servers say meanwhile of single slots is kept here.
 */
final class ClusterMonitor {

  /** A master, with the connections to it. */
  record Master(Address address, RedisNode node) {}

  private static final Logger LOG = LoggerFactory.getLogger(ClusterMonitor.class);
  private static final Duration PAUSE = Duration.ofMillis(500);
  private static final Duration LONGEST_CALL = Duration.ofSeconds(10);

  private final RedisClusterClient cluster;
  private final Consumer<RedisURI> seen;
  private final Function<Address, RedisNode> nodes;
  private final AtomicReference<@Nullable Set<Address>> knownOwners = new AtomicReference<>();
  private final PrimaryChanges changes = new PrimaryChanges();
  private final Map<Address, Master> masters = new ConcurrentHashMap<>();
  private final AtomicReferenceArray<@Nullable Master> bySlot =
      new AtomicReferenceArray<>(SlotHash.SLOT_COUNT);

  private Awaited<Boolean> renewal = Awaited.failed(ErrorMapping.closed()); // guarded by this
  private long renewedAt = System.nanoTime() - PAUSE.toNanos(); // guarded by this
  private volatile boolean closed; // written under this

  /**
   * @param cluster is asked for the view
   * @param seen gets how Lettuce connects to each server
   * @param nodes makes the connections to a server, which are opened when they are needed
   */
  ClusterMonitor(
      RedisClusterClient cluster, Consumer<RedisURI> seen, Function<Address, RedisNode> nodes) {
    this.cluster = cluster;
    this.seen = seen;
    this.nodes = nodes;
  }

  /** Emits the address of each node that starts to serve slots, as a promoted replica does. */
  Flux<String> primaryChanges() {
    return changes.asFlux();
  }

  @Nullable Master owner(int slot) {
    return bySlot.get(slot);
  }

  /** A server has said that another one has a slot. */
  void moved(int slot, Master to) {
    bySlot.set(slot, to);
    renew();
  }

  /** All that have slots. */
  Stream<Master> owners() {
    return IntStream.range(0, bySlot.length())
        .mapToObj(bySlot::get)
        .filter(Objects::nonNull)
        .distinct();
  }

  /** All that have slots, or may be getting some, and were needed. */
  Stream<Master> masters() {
    return masters.values().stream();
  }

  Master master(Address address) {
    Master master =
        masters.computeIfAbsent(address, any -> new Master(address, nodes.apply(address)));
    if (closed) {
      // a server that was named too late opens no connections either
      close(master);
    }
    return master;
  }

  synchronized boolean isWaitedFor() {
    return renewal.isWaitedFor();
  }

  /**
   * The view that is being loaded, from now on or after a pause unless it is under way. One that
   * takes long may never come, as a provider of credentials hangs: then it is asked for once more.
   */
  Awaited<Boolean> renew() {
    Awaited<Boolean> begun;
    long pause;
    synchronized (this) {
      if (closed) {
        return Awaited.failed(ErrorMapping.closed());
      }
      long now = System.nanoTime();
      boolean isLate = !renewal.isDone() && now - renewedAt > LONGEST_CALL.toNanos();
      // what comes while calls get it waits behind them
      if (!isLate && (!renewal.isDone() || renewal.isWaitedFor())) {
        return renewal;
      }
      begun = isLate ? renewal : new Awaited<>();
      renewal = begun;
      pause = Math.max(0, renewedAt + PAUSE.toNanos() - now);
      renewedAt = now + pause;
    }
    Future<?> unused = SharedTimer.after(Duration.ofNanos(pause), () -> load(begun));
    return begun;
  }

  private void load(Awaited<Boolean> result) {
    CompletionStage<?> unused =
        ConnectionFactory.apart(cluster::refreshPartitionsAsync)
            .thenRun(() -> accept(cluster.getPartitions()))
            .handle((done, e) -> e == null ? result.complete(true) : notLoaded(result, e));
  }

  private static boolean notLoaded(Awaited<Boolean> result, Throwable e) {
    LOG.debug("Could not refresh the cluster topology", RedactedError.of(e));
    return result.fail(e);
  }

  private void accept(Partitions all) {
    // others are named without an address, as they came back without their files
    List<RedisClusterNode> present =
        all.stream().filter(node -> node.getUri() != null && hasAddress(node.getUri())).toList();
    Set<Address> owners = new HashSet<>();
    for (RedisClusterNode node : present) {
      seen.accept(node.getUri());
      if (!node.hasNoSlots()) {
        Master master = master(Address.of(node.getUri()));
        node.forEachSlot(slot -> bySlot.set(slot, master));
        owners.add(master.address);
      }
    }
    Set<Address> addresses =
        present.stream()
            .filter(ClusterMonitor::mayHaveSlots)
            .map(node -> Address.of(node.getUri()))
            .collect(Collectors.toSet());
    masters().filter(master -> !addresses.contains(master.address)).forEach(this::dismiss);
    Set<Address> before = knownOwners.getAndSet(owners);
    owners.stream()
        .filter(owner -> before != null && !before.contains(owner))
        .forEach(changes::publish);
  }

  private static boolean hasAddress(RedisURI uri) {
    return uri.getPort() > 0 && uri.getHost() != null && !uri.getHost().isEmpty();
  }

  /** Whether a server has slots or, as a master that works, may be getting some. */
  private static boolean mayHaveSlots(RedisClusterNode node) {
    return !node.hasNoSlots() || (node.is(NodeFlag.UPSTREAM) && !node.is(NodeFlag.FAIL));
  }

  /** Gives up a server that is no longer a master of the cluster, after its last calls. */
  private void dismiss(Master master) {
    masters.remove(master.address, master);
    for (int slot = 0; slot < bySlot.length(); slot++) {
      bySlot.compareAndSet(slot, master, null);
    }
    master.node.replaced();

    Future<?> unused = SharedTimer.after(LONGEST_CALL, () -> close(master));
  }

  private static void close(Master master) {
    master
        .node
        .close()
        .subscribe(
            nothing -> {},
            e -> LOG.warn("Could not close the connections to {}", master.address, e));
  }

  /** As {@link Topology#overdue}. */
  Duration overdue(Duration timeout) {
    Awaited<Boolean> renewal;
    synchronized (this) {
      renewal = this.renewal;
    }
    renewal.expire(ReconnectingConnection.latest(timeout), ErrorMapping.notReadyYet());
    Duration missed =
        masters()
            .map(master -> master.node.overdue(timeout))
            .reduce(Duration.ZERO, RedisNode::longer);
    if (masters().anyMatch(master -> master.node.to(Purpose.ANY).isOverdue())) {
      renew();
    }
    return missed;
  }

  Mono<Void> close() {
    Awaited<Boolean> last;
    synchronized (this) {
      closed = true;
      last = renewal;
    }
    last.fail(ErrorMapping.closed());
    // what is left of dismissed ones ends with the client
    return Flux.fromStream(this::masters)
        .flatMapDelayError(master -> master.node.close(), Integer.MAX_VALUE, 1)
        .then();
  }
}
