// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.cluster;

import io.monolock.redis.connection.PrimaryChanges;
import io.monolock.redis.connection.ReconnectingConnection;
import io.monolock.redis.connection.RedisNode;
import io.monolock.redis.support.Address;
import io.monolock.redis.support.Awaited;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.RedactedError;
import io.monolock.redis.support.SharedTimer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Keeps a cluster's {@link SlotMap} current, and has the connections to each primary.
 *
 * <p>The map is refreshed when it is first needed and whenever a node shows that it is out of date.
 * Only calls for which no node is known wait for that.
 */
final class ClusterMonitor {

  /** A primary and the connections to it. */
  record Master(Address address, RedisNode node) {}

  private static final Logger LOG = LoggerFactory.getLogger(ClusterMonitor.class);
  private static final Duration PAUSE = Duration.ofMillis(500);
  private static final Duration LONGEST_CALL = Duration.ofSeconds(10);

  private final Function<SlotMap, Flux<SlotMap>> views;
  private final Function<Address, RedisNode> nodes;
  private final Runnable wakeAll;
  private final PrimaryChanges changes = new PrimaryChanges();
  private final Map<Address, Master> masters = new ConcurrentHashMap<>();
  private final AtomicReference<SlotMap> slots = new AtomicReference<>(SlotMap.EMPTY);

  /** The latest refresh. An earlier one ends when it starts. */
  private final Disposable.Swap refresh = Disposables.swap();

  /** The nodes that have been announced as owners; none before the first view. */
  private volatile List<Address> announced = List.of();

  private Awaited<Boolean> renewal = Awaited.failed(ErrorMapping.closed()); // guarded by this
  private long renewedAt = System.nanoTime() - PAUSE.toNanos(); // guarded by this
  private volatile boolean closed; // written under this

  /**
   * @param views starts a refresh, given the current map
   * @param nodes creates the node for an address, whose connections open on first use
   * @param wakeAll wakes the waiters, whose keys may be tracked by a former owner
   */
  ClusterMonitor(
      Function<SlotMap, Flux<SlotMap>> views,
      Function<Address, RedisNode> nodes,
      Runnable wakeAll) {
    this.wakeAll = wakeAll;
    this.views = views;
    this.nodes = nodes;
  }

  /** Emits the address of each node that starts to serve slots, as a promoted replica does. */
  Flux<String> primaryChanges() {
    return changes.asFlux();
  }

  private SlotMap currentSlots() {
    return Objects.requireNonNull(slots.get());
  }

  @Nullable Master owner(int slot) {
    Address owner = currentSlots().owner(slot);
    return owner == null ? null : master(owner);
  }

  /** Records a {@code MOVED} reply, and starts a refresh. */
  void moved(int slot, Master to) {
    slots.updateAndGet(map -> map.moved(slot, to.address));
    renew();
  }

  /** Returns the primaries that own slots. */
  Stream<Master> owners() {
    return currentSlots().owners().stream().map(this::master);
  }

  /** Returns the primaries in use, including those that may be importing slots. */
  Stream<Master> masters() {
    return masters.values().stream();
  }

  Master master(Address address) {
    Master known = masters.get(address);
    if (known != null) {
      return known;
    }
    Master master =
        masters.computeIfAbsent(address, any -> new Master(address, nodes.apply(address)));
    if (closed) {
      // A node that is created after close must not open connections.
      close(master);
    }
    return master;
  }

  synchronized boolean isWaitedFor() {
    return renewal.isWaitedFor();
  }

  /** Returns the refresh that is in progress, or starts one after a pause. */
  Awaited<Boolean> renew() {
    Awaited<Boolean> begun;
    long pause;
    synchronized (this) {
      if (closed) {
        return Awaited.failed(ErrorMapping.closed());
      }
      long now = System.nanoTime();
      // Calls that arrive during delivery queue behind the earlier calls.
      if (!renewal.isDone() || renewal.isWaitedFor()) {
        return renewal;
      }
      begun = new Awaited<>();
      renewal = begun;
      pause = Math.max(0, renewedAt + PAUSE.toNanos() - now);
      renewedAt = now + pause;
    }
    Future<?> unused = SharedTimer.after(Duration.ofNanos(pause), () -> load(begun));
    return begun;
  }

  private void load(Awaited<Boolean> result) {
    refresh.update(
        Flux.defer(() -> views.apply(currentSlots()))
            .subscribe(
                view -> {
                  boolean isFirst = !result.isDone();
                  accept(
                      slots.updateAndGet(
                          map -> isFirst ? map.replacedBy(view) : map.mergedWith(view)));
                  result.complete(true);
                },
                e -> {
                  LOG.debug("Could not refresh the cluster topology", RedactedError.of(e));
                  result.fail(e);
                },
                () -> result.complete(true)));
  }

  private void accept(SlotMap map) {
    List<Address> owners = map.owners();
    owners.forEach(this::master);
    masters().filter(master -> !map.mayHaveSlots(master.address)).forEach(this::dismiss);
    List<Address> before = announced;
    announced = owners;
    if (!owners.containsAll(before)) {
      wakeAll.run();
    }
    owners.stream()
        .filter(owner -> !before.isEmpty() && !before.contains(owner))
        .forEach(changes::publish);
  }

  /** Removes a server that is no longer a primary, and closes it after its last calls. */
  private void dismiss(Master master) {
    masters.remove(master.address, master);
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

  /** See {@code Topology.onTimeout}. */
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
    // A node that does not reply may have been replaced.
    renew();
    return missed;
  }

  Mono<Void> close() {
    Awaited<Boolean> last;
    synchronized (this) {
      closed = true;
      last = renewal;
    }
    last.fail(ErrorMapping.closed());
    refresh.dispose();
    // Connections to removed nodes close with the client.
    return Flux.fromStream(this::masters)
        .flatMapDelayError(master -> master.node.close(), Integer.MAX_VALUE, 1)
        .then();
  }
}
