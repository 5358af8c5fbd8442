// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.util.List;
import java.util.Locale;

/**
 * A hash slot migration in a {@link RedisCluster} that a test advances step by step.
 *
 * <p>The slot starts as {@code MIGRATING} on the source and {@code IMPORTING} on the target. The
 * source serves the keys it still has and redirects others with {@code ASK}. A command whose keys
 * are split between the nodes gets {@code TRYAGAIN}; before Redis 7, only the target sends that
 * reply.
 *
 * <pre>{@code
 * SlotMigration migration = cluster.beginMigration(cluster.slotOf("{a}1"), target);
 * migration.moveKey("{a}1");
 * assertThat(migration.keysLeft()).containsExactly("{a}2");
 * migration.finish();
 * }</pre>
 *
 * <p>Both primaries must stay up until {@link #finish()} returns.
 */
public final class SlotMigration {

  private static final int MAX_KEYS = 1_000_000;
  private static final String MIGRATE_TIMEOUT_MILLIS = "5000";

  private final RedisCluster cluster;
  private final int slot;
  private final ServerNode source;
  private final ServerNode target;

  private SlotMigration(RedisCluster cluster, int slot, ServerNode source, ServerNode target) {
    this.cluster = cluster;
    this.slot = slot;
    this.source = source;
    this.target = target;
  }

  static SlotMigration begin(RedisCluster cluster, int slot, ServerNode target) {
    ServerNode source = cluster.ownerOf(slot);
    if (source == target) {
      throw new IllegalArgumentException("target must not own the slot yet, was " + target);
    }
    SlotMigration migration = new SlotMigration(cluster, slot, source, target);
    migration.setSlot(target, "IMPORTING", cluster.idOf(source));
    migration.setSlot(source, "MIGRATING", cluster.idOf(target));
    return migration;
  }

  /**
   * Returns the migrating slot.
   *
   * @return 0 to 16383
   */
  public int slot() {
    return slot;
  }

  /**
   * Returns the original owner of the slot.
   *
   * @return the node
   */
  public ServerNode source() {
    return source;
  }

  /**
   * Returns the new owner of the slot.
   *
   * @return the node
   */
  public ServerNode target() {
    return target;
  }

  /**
   * Lists the slot's keys that are still on the source.
   *
   * @return their names, sorted
   */
  public List<String> keysLeft() {
    return source.server().command("CLUSTER", "GETKEYSINSLOT", "" + slot, "" + MAX_KEYS)
            instanceof List<?> keys
        ? keys.stream().map(String::valueOf).sorted().toList()
        : List.of();
  }

  /**
   * Moves one key and its TTL atomically. Does nothing if the key is not on the source.
   *
   * @param key the key
   * @throws IllegalArgumentException if the key belongs to another slot
   */
  public void moveKey(String key) {
    if (cluster.slotOf(key) != slot) {
      throw new IllegalArgumentException(
          String.format(
              Locale.ROOT,
              "key must be in slot %d, was %s in slot %d",
              slot,
              key,
              cluster.slotOf(key)));
    }
    String user = ControlConnection.USER;
    RedisServer to = target.server();
    source
        .server()
        .command(
            "MIGRATE",
            to.host(),
            "" + to.port(),
            key,
            "0",
            MIGRATE_TIMEOUT_MILLIS,
            "AUTH2",
            user,
            user);
  }

  /** Moves the remaining keys one at a time. */
  public void moveKeys() {
    keysLeft().forEach(this::moveKey);
  }

  /**
   * Moves the remaining keys, assigns the slot to the target and waits until all nodes agree.
   *
   * @throws IllegalStateException if the nodes do not agree within 30 seconds
   */
  public void finish() {
    moveKeys();
    String owner = cluster.idOf(target);
    // update the new owner first, otherwise the slot would briefly have no owner
    setSlot(target, "NODE", owner);
    setSlot(source, "NODE", owner);
    cluster.awaitOwner(slot, target);
  }

  private void setSlot(ServerNode node, String state, String other) {
    node.server().command("CLUSTER", "SETSLOT", "" + slot, state, other);
  }
}
