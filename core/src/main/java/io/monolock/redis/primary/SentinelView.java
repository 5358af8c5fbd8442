// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary;

import io.monolock.redis.durability.Observation.Verdict;
import io.monolock.redis.support.Address;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/**
 * What one Sentinel says about the store's primary.
 *
 * @param isReplacing whether it is leading a failover away from that server
 */
record SentinelView(Verdict verdict, boolean isReplacing) {

  static final SentinelView SILENT = new SentinelView(Verdict.DOUBTED, false);

  /** A Sentinel pings each server at least once a second. */
  private static final long MAX_PING_AGE_MILLIS = 2_500;

  /**
   * Interprets the replies of a Sentinel.
   *
   * @param details the reply to {@code SENTINEL MASTER}
   */
  static SentinelView of(Address primary, Map<String, String> details, boolean areReplicasDown) {
    if (!primary.host().equals(details.get("ip"))
        || !Integer.toString(primary.port()).equals(details.get("port"))) {
      return SILENT;
    }
    String flags = details.getOrDefault("flags", "");
    if (!flags.equals("master")
        || Long.parseLong(details.getOrDefault("last-ok-ping-reply", "0")) > MAX_PING_AGE_MILLIS) {
      return new SentinelView(Verdict.DOUBTED, flags.contains("failover_in_progress"));
    }
    return new SentinelView(
        areReplicasDown ? Verdict.REPLICAS_FAILED : Verdict.UNCHALLENGED, false);
  }

  /** Returns the best verdict that a majority of the listed Sentinels supports. */
  static Verdict verdictOfMajority(List<SentinelView> all) {
    return all.stream()
        .map(SentinelView::verdict)
        .sorted(Comparator.reverseOrder())
        .skip(all.size() / 2)
        .findFirst()
        .orElse(Verdict.DOUBTED);
  }
}
