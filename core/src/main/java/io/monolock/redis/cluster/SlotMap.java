// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.cluster;

import io.lettuce.core.cluster.SlotHash;
import io.lettuce.core.cluster.models.partitions.RedisClusterNode;
import io.lettuce.core.cluster.models.partitions.RedisClusterNode.NodeFlag;
import io.monolock.redis.connection.RedisUris;
import io.monolock.redis.support.Address;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Which node of a cluster serves each hash slot. Immutable. */
final class SlotMap {
  static final SlotMap EMPTY =
      new SlotMap(new Owner[SlotHash.SLOT_COUNT], Set.of(), Set.of(), Map.of());

  private record Owner(Address address, String id, long epoch) {}

  private final @Nullable Owner[] bySlot;
  private final Set<Address> nodes;

  /** The nodes that have slots or, as working primaries, may be getting some. */
  private final Set<Address> primaries;

  /** The configuration epoch of each node, by its ID. */
  private final Map<String, Long> epochs;

  private SlotMap(
      @Nullable Owner[] bySlot,
      Set<Address> nodes,
      Set<Address> primaries,
      Map<String, Long> epochs) {
    this.epochs = epochs;
    this.bySlot = bySlot;
    this.nodes = nodes;
    this.primaries = primaries;
  }

  /** Reads one node's view, without the nodes that have no address. */
  static SlotMap of(Collection<RedisClusterNode> view) {
    @Nullable Owner[] bySlot = new Owner[SlotHash.SLOT_COUNT];
    Set<Address> nodes = new HashSet<>();
    Set<Address> primaries = new HashSet<>();
    Map<String, Long> epochs = new HashMap<>();
    for (RedisClusterNode node : view) {
      epochs.put(node.getNodeId(), node.getConfigEpoch());
      if (node.getUri() == null || node.getUri().getPort() == 0 || node.is(NodeFlag.NOADDR)) {
        continue;
      }
      Owner owner =
          new Owner(RedisUris.addressOf(node.getUri()), node.getNodeId(), node.getConfigEpoch());
      nodes.add(owner.address);
      if (!node.hasNoSlots()) {
        node.forEachSlot(slot -> bySlot[slot] = owner);
      }
      if (!node.hasNoSlots() || (node.is(NodeFlag.UPSTREAM) && !node.is(NodeFlag.FAIL))) {
        primaries.add(owner.address);
      }
    }
    return new SlotMap(bySlot, nodes, primaries, epochs);
  }

  @Nullable Address owner(int slot) {
    Owner owner = bySlot[slot];
    return owner == null ? null : owner.address;
  }

  /** Returns the nodes that have slots, in the order of their first slots. */
  List<Address> owners() {
    return Arrays.stream(bySlot).filter(Objects::nonNull).map(Owner::address).distinct().toList();
  }

  Set<Address> nodes() {
    return Set.copyOf(nodes);
  }

  boolean mayHaveSlots(Address node) {
    return primaries.contains(node);
  }

  /** Returns whether a view has a node in common with this one, or no node is known yet. */
  boolean isSameCluster(SlotMap view) {
    return epochs.isEmpty() || !Collections.disjoint(epochs.keySet(), view.epochs.keySet());
  }

  /**
   * Returns a later view. A slot for which it knows no owner stays with its primary. A view that
   * has missed a promotion, as that of a partitioned node does, is only merged.
   */
  SlotMap replacedBy(SlotMap view) {
    if (Arrays.stream(bySlot)
        .anyMatch(
            owner ->
                owner != null && view.epochs.getOrDefault(owner.id, owner.epoch) < owner.epoch)) {
      return mergedWith(view);
    }
    @Nullable Owner[] next = view.bySlot.clone();
    for (int slot = 0; slot < next.length; slot++) {
      Owner known = bySlot[slot];
      if (next[slot] == null && known != null && view.mayHaveSlots(known.address)) {
        next[slot] = known;
      }
    }
    return new SlotMap(next, view.nodes, view.primaries, view.epochs);
  }

  /** Adds another view of this cluster, which wins the slots for which its epoch is higher. */
  SlotMap mergedWith(SlotMap view) {
    if (!isSameCluster(view)) {
      return this;
    }
    @Nullable Owner[] next = bySlot.clone();
    Set<Address> winners = new HashSet<>(primaries);
    for (int slot = 0; slot < next.length; slot++) {
      Owner known = next[slot];
      Owner other = view.bySlot[slot];
      if (other != null && (known == null || other.epoch > known.epoch)) {
        next[slot] = other;
        winners.add(other.address);
      }
    }
    return new SlotMap(next, union(nodes, winners), winners, epochs);
  }

  /** Records a {@code MOVED} reply, which only a view with a higher epoch corrects. */
  SlotMap moved(int slot, Address to) {
    Owner known = bySlot[slot];
    if (known != null && known.address.equals(to)) {
      return this;
    }
    @Nullable Owner[] next = bySlot.clone();
    next[slot] = new Owner(to, "", known == null ? 0 : known.epoch);
    return new SlotMap(next, union(nodes, Set.of(to)), union(primaries, Set.of(to)), epochs);
  }

  private static Set<Address> union(Set<Address> one, Set<Address> other) {
    Set<Address> all = new HashSet<>(one);
    all.addAll(other);
    return all;
  }
}
