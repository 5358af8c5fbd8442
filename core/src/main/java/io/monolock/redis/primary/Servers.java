// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary;

import io.lettuce.core.RedisURI;
import io.monolock.redis.connection.Credentials;
import io.monolock.redis.connection.RedisUris;
import io.monolock.redis.primary.policy.Endpoint;
import io.monolock.redis.primary.policy.PrimaryPolicy;
import io.monolock.redis.primary.policy.SentinelVotes;
import io.monolock.redis.primary.policy.ServerRoles;
import java.time.Duration;
import java.util.List;

/**
 * The servers or Sentinels that a store was configured with.
 *
 * @param uris one URI, or several that name no Sentinels
 * @param isList whether the application has listed its servers
 * @param trustsReplicas whether credentials may be sent to an address that a replica reports
 */
public record Servers(List<RedisURI> uris, boolean isList, boolean trustsReplicas) {

  /** Throws {@link IllegalArgumentException} unless the URIs are a list of servers. */
  public static void checkList(List<RedisURI> uris) {
    if (uris.isEmpty()) {
      throw new IllegalArgumentException("uris must name at least one server, but was empty");
    }
    for (RedisURI uri : uris) {
      if (RedisUris.namesSentinels(uri)) {
        throw new IllegalArgumentException(
            "uris must name servers, but one names the Sentinels of "
                + uri.getSentinelMasterId()
                + "; pass a Sentinel URI to RedisLockStore.create(client, uri)");
      }
    }
  }

  boolean hasSentinels() {
    return RedisUris.namesSentinels(uris.get(0));
  }

  PrimaryPolicy initialPolicy() {
    if (hasSentinels()) {
      return SentinelVotes.of(uris.get(0).getSentinels().size());
    }
    return ServerRoles.of(uris.stream().map(this::describe).toList(), isList);
  }

  private ServerRoles.Uri describe(RedisURI uri) {
    return new ServerRoles.Uri(
        RedisUris.addressOf(uri),
        RedisUris.hasHostName(uri),
        trustsReplicas || !Credentials.hasSecret(uri));
  }

  String describe() {
    return hasSentinels()
        ? "the primary behind the Sentinels " + RedisUris.addressesOf(uris.get(0).getSentinels())
        : "Redis at " + RedisUris.addressesOf(uris);
  }

  /** Returns the URIs whose host names are looked up. */
  List<RedisURI> named() {
    return hasSentinels() ? List.of() : uris.stream().filter(RedisUris::hasHostName).toList();
  }

  List<RedisURI> sentinels() {
    if (!hasSentinels()) {
      return List.of();
    }
    return uris.get(0).getSentinels().stream().map(this::sentinel).toList();
  }

  private RedisURI sentinel(RedisURI entry) {
    RedisURI uri = RedisURI.builder(entry).withDatabase(0).withTimeout(timeout()).build();
    uri.setClientName(uris.get(0).getClientName());
    return uri;
  }

  String masterName() {
    return uris.get(0).getSentinelMasterId();
  }

  /** Returns the URI for the name of an endpoint. */
  RedisURI uriOf(Endpoint endpoint) {
    if (hasSentinels()) {
      return RedisUris.at(endpoint.name(), uris.get(0));
    }
    RedisURI origin =
        uris.stream()
            .filter(uri -> RedisUris.addressOf(uri).equals(endpoint.origin()))
            .findFirst()
            .orElseThrow();
    if (endpoint.name().equals(endpoint.origin())) {
      return origin;
    }
    RedisURI reported = RedisUris.at(endpoint.name(), origin);
    if (!trustsReplicas) {
      // The replica is followed because its URI had no password, but it may get one later.
      Credentials.removeFrom(reported);
    }
    return reported;
  }

  /** Returns whether the endpoint's name is one of those that are looked up. */
  boolean isLookedUp(Endpoint endpoint) {
    return named().stream().map(RedisUris::addressOf).anyMatch(endpoint.name()::equals);
  }

  Duration timeout() {
    return uris.stream().map(RedisUris::timeout).max(Duration::compareTo).orElseThrow();
  }
}
