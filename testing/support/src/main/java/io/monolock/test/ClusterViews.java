// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import io.monolock.test.ClusterView.NodeLine;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The views of all responsive cluster nodes, read at about the same time. */
final class ClusterViews {

  private final Map<String, ServerNode> nodes;
  private final Map<String, ClusterView> views = new LinkedHashMap<>();

  private ClusterViews(Map<String, ServerNode> nodes) {
    this.nodes = nodes;
    nodes.forEach(
        (id, node) -> {
          if (node.server().isAwake()) {
            views.put(id, ClusterView.of(node.server()));
          }
        });
  }

  /** Reads the views of the given nodes, which are keyed by node ID. */
  static ClusterViews read(Map<String, ServerNode> nodes) {
    return new ClusterViews(nodes);
  }

  /** Returns the owner of a slot in the view with the highest epoch, if there is one. */
  Optional<ServerNode> ownerOf(int slot) {
    return lines()
        .filter(line -> line.slots().get(slot))
        .max(Comparator.comparingLong(NodeLine::epoch))
        .map(line -> nodes.get(line.id()));
  }

  /** Returns the slot owners, using the view with the highest epoch for each slot. */
  List<ServerNode> owners() {
    Map<Integer, String> owners = new HashMap<>();
    lines()
        .sorted(Comparator.comparingLong(NodeLine::epoch))
        .forEach(line -> line.slots().stream().forEach(slot -> owners.put(slot, line.id())));
    Set<String> distinct = new HashSet<>(owners.values());
    return nodesMatching(distinct::contains);
  }

  /** Returns the nodes that report themselves as replicas of a node. */
  List<ServerNode> replicasOf(String master) {
    return nodesMatching(
        id -> {
          ClusterView view = views.get(id);
          return view != null && view.self().master().equals(master);
        });
  }

  /** Describes each node that another node does not yet see as healthy. */
  List<String> nodesNotConnected() {
    List<String> problems = new ArrayList<>();
    views.forEach(
        (id, view) -> {
          for (String other : nodes.keySet()) {
            if (!view.line(other).map(NodeLine::isWell).orElse(false)) {
              problems.add(nodes.get(id) + " does not know " + nodes.get(other));
            }
          }
        });
    return problems;
  }

  /** Describes each view that does not show the node as the owner of the slots. */
  List<String> nodesNotAware(String owner, BitSet slots) {
    List<String> problems = new ArrayList<>();
    views.forEach(
        (id, view) -> {
          BitSet left = (BitSet) slots.clone();
          view.line(owner).map(NodeLine::slots).ifPresent(left::andNot);
          if (!left.isEmpty()) {
            problems.add(
                String.format(
                    Locale.ROOT,
                    "%s sees %d slots at other nodes than %s",
                    nodes.get(id),
                    left.cardinality(),
                    nodes.get(owner)));
          }
        });
    return problems;
  }

  /** Describes what keeps the views from agreeing on a healthy cluster; empty if they agree. */
  List<String> problems() {
    List<String> problems = new ArrayList<>();
    if (views.isEmpty()) {
      problems.add("no node runs");
    }
    views.forEach((id, view) -> addProblems(problems, id, view));
    return problems;
  }

  private void addProblems(List<String> problems, String id, ClusterView view) {
    ServerNode node = Objects.requireNonNull(nodes.get(id));
    String state = Info.field(node.server(), "CLUSTER INFO", "cluster_state");
    if (!state.equals("ok")) {
      problems.add(node + " says the state is " + state);
    }
    nodes.forEach(
        (other, known) -> {
          boolean isAwake = views.containsKey(other);
          Predicate<NodeLine> expected = isAwake ? NodeLine::isWell : NodeLine::isFailed;
          if (view.line(other).filter(expected).isEmpty()) {
            problems.add(
                "%s considers %s %s".formatted(node, known, isAwake ? "failed" : "healthy"));
          }
        });
    view.owned()
        .forEach(
            (owner, slots) -> {
              ClusterView own = views.get(owner);
              if (own == null || !slots.equals(own.self().slots())) {
                problems.add(
                    "%s disagrees about the slots of %s".formatted(node, nodes.get(owner)));
              }
            });
    if (view.self().isMaster()) {
      if (view.self().slots().isEmpty()) {
        problems.add(node + " is a master without slots");
      }
    } else {
      addProblemsOfReplica(problems, node, view);
    }
  }

  private void addProblemsOfReplica(List<String> problems, ServerNode node, ClusterView view) {
    String master = view.self().master();
    if (!views.containsKey(master)) {
      problems.add("%s follows %s".formatted(node, nodes.get(master)));
    }
    if (!Info.field(node.server(), "INFO replication", "master_link_status").equals("up")) {
      problems.add("%s is not connected to %s".formatted(node, nodes.get(master)));
    }
    views.forEach(
        (id, other) -> {
          if (!other.line(view.self().id()).map(NodeLine::master).orElse("").equals(master)) {
            problems.add("%s does not know the master of %s".formatted(nodes.get(id), node));
          }
        });
  }

  private Stream<NodeLine> lines() {
    return views.values().stream().flatMap(view -> view.lines().values().stream());
  }

  private List<ServerNode> nodesMatching(Predicate<String> idFilter) {
    return nodes.entrySet().stream()
        .filter(node -> idFilter.test(node.getKey()))
        .map(Map.Entry::getValue)
        .toList();
  }
}
