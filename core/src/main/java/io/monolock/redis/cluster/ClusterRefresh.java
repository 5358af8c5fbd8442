// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.cluster;

import io.monolock.redis.support.Address;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.SharedTimer;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Flux;
import reactor.core.publisher.FluxSink;
import reactor.core.publisher.Mono;

/**
 * One refresh of a cluster's topology. It queries a few nodes at a time until one reports slots, so
 * that no unresponsive node delays it. Confined to the thread of {@link SharedTimer}.
 *
 * <p>An address can pass to a node of another cluster. Such a view is accepted only if it comes
 * from a seed and no node of the known cluster replies, which means that the cluster was replaced.
 */
final class ClusterRefresh {
  private static final int NODES_AT_A_TIME = 3;
  private static final Duration INTERVAL = Duration.ofMillis(250);

  /** How long a node may take before it is queried again, or its late reply is dropped. */
  private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(3);

  /** How long the known cluster may take to reply after a seed has reported another cluster. */
  private static final Duration REPLACEMENT_DELAY = Duration.ofSeconds(2);

  private final SlotMap current;
  private final List<Address> seeds;
  private final List<Address> nodes;
  private final Function<Address, Mono<SlotMap>> query;
  private final FluxSink<SlotMap> sink;
  private final Deque<Address> rotation;
  private final Disposable.Composite queries = Disposables.composite();

  /** When each node with a query in flight was last queried. */
  private final Map<Address, Long> pendingSince = new HashMap<>();

  private final Map<Address, StoreFailure> failures = new LinkedHashMap<>();
  private final Set<Address> withoutSlots = new HashSet<>();
  private @Nullable SlotMap replacement;
  private boolean hasView;

  private ClusterRefresh(
      SlotMap current,
      List<Address> known,
      List<Address> seeds,
      Function<Address, Mono<SlotMap>> query,
      FluxSink<SlotMap> sink) {
    this.current = current;
    this.seeds = seeds;
    this.nodes = order(known, seeds);
    this.query = query;
    this.sink = sink;
    this.rotation = new ArrayDeque<>(nodes);
  }

  /**
   * Emits the first view with slots, and then the views of the nodes that were already queried.
   * Completes empty if the nodes report no slots, and fails if none replies.
   *
   * @param known the nodes to query besides the seeds
   * @param seeds not empty
   * @param query fails with a {@link StoreFailure}, at the latest after its timeout
   */
  static Flux<SlotMap> of(
      SlotMap current,
      List<Address> known,
      List<Address> seeds,
      Function<Address, Mono<SlotMap>> query) {
    return Flux.create(
        sink -> {
          ClusterRefresh refresh = new ClusterRefresh(current, known, seeds, query, sink);
          sink.onDispose(refresh.queries);
          SharedTimer.execute(refresh::queryNextNodes);
        });
  }

  /** Returns the seeds and the known nodes, ordered so that each round queries one seed. */
  private static List<Address> order(List<Address> known, List<Address> seeds) {
    Deque<Address> others = new ArrayDeque<>(known);
    others.removeAll(seeds);
    List<Address> order = new ArrayList<>();
    for (Address seed : seeds) {
      order.add(seed);
      for (int i = 1; i < NODES_AT_A_TIME && !others.isEmpty(); i++) {
        order.add(others.remove());
      }
    }
    order.addAll(others);
    return order.stream().distinct().toList();
  }

  private void queryNextNodes() {
    if (hasView || queries.isDisposed()) {
      return;
    }
    long now = System.nanoTime();
    rotation.stream()
        .filter(node -> !pendingSince.containsKey(node) || isOverdue(node, now))
        .limit(NODES_AT_A_TIME)
        .toList()
        .forEach(node -> startQuery(node, now));
    Future<?> unused = SharedTimer.schedule(INTERVAL, this::queryNextNodes);
  }

  private boolean isOverdue(Address node, long now) {
    return now - pendingSince.getOrDefault(node, now) > QUERY_TIMEOUT.toNanos();
  }

  private void startQuery(Address node, long now) {
    rotation.remove(node);
    rotation.add(node);
    pendingSince.put(node, now);
    // A subscriber that was just disposed would report a value as dropped.
    Disposable running =
        Mono.defer(() -> query.apply(node))
            .doOnNext(view -> SharedTimer.execute(() -> onView(node, view)))
            .doOnError(
                e -> SharedTimer.execute(() -> onFailure(node, ErrorMapping.ofConnecting(e))))
            .onErrorComplete()
            .then()
            .subscribe(nothing -> {}, e -> {});
    if (!queries.add(running)) {
      running.dispose();
    }
  }

  private void onView(Address node, SlotMap view) {
    if (queries.isDisposed()) {
      return;
    }
    pendingSince.remove(node);
    if (view.owners().isEmpty()) {
      withoutSlots.add(node);
    } else if (!current.isSameCluster(view)) {
      withoutSlots.add(node);
      if (replacement == null && seeds.contains(node)) {
        replacement = view;
        Future<?> unused = SharedTimer.schedule(REPLACEMENT_DELAY, this::endWithoutView);
      }
    } else {
      if (!hasView) {
        hasView = true;
        Future<?> unused = SharedTimer.schedule(QUERY_TIMEOUT, sink::complete);
      }
      sink.next(view);
    }
    endIfComplete();
  }

  private void onFailure(Address node, StoreFailure failure) {
    pendingSince.remove(node);
    failures.put(node, failure);
    endIfComplete();
  }

  private void endIfComplete() {
    boolean allResponded =
        nodes.stream().allMatch(node -> failures.containsKey(node) || withoutSlots.contains(node));
    if (hasView && pendingSince.isEmpty()) {
      sink.complete();
    } else if (allResponded && !withoutSlots.isEmpty()) {
      endWithoutView();
    } else if (!hasView && allResponded && !queries.isDisposed()) {
      sink.error(mostUsefulFailure());
    }
  }

  private void endWithoutView() {
    if (hasView || queries.isDisposed()) {
      return;
    }
    if (replacement != null) {
      sink.next(replacement);
    }
    sink.complete();
  }

  /** Prefers a permanent error, which is more useful than a refused connection to another node. */
  private StoreFailure mostUsefulFailure() {
    return failures.values().stream()
        .min(Comparator.comparing(StoreFailure::isTransient))
        .orElseThrow();
  }
}
