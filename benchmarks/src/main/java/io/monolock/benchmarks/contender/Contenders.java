// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.contender;

import java.util.function.Function;

/** All contenders. A new one is a class that implements {@link Contender}, and a line here. */
public enum Contenders {
  /** The minimum of a lock on Redis. */
  RAW("raw Lettuce", "#7d8590", RawContender::new),
  /** Handles that the caller releases. */
  ACQUIRE(
      "Monolock acquire",
      "#2f81f7",
      uri -> MonolockContender.of(uri, MonolockContender.Style.ACQUIRE)),
  /** Scopes. */
  WITH_LOCK(
      "Monolock withLock",
      "#12958c",
      uri -> MonolockContender.of(uri, MonolockContender.Style.SCOPE)),
  /** With a fencing token for each lock. */
  FENCED(
      "Monolock fenced",
      "#8b6cf0",
      uri -> MonolockContender.of(uri, MonolockContender.Style.FENCED)),
  /** Signals run on the event loop, as those of raw Lettuce do. */
  IMMEDIATE("Monolock, immediate()", "#768390", MonolockContender::immediate),
  /** Read locks. */
  SHARED(
      "Monolock shared",
      "#3b6ea5",
      uri -> MonolockContender.of(uri, MonolockContender.Style.SHARED)),
  /** FIFO order across processes. */
  FAIR("Monolock fair", "#a04fb0", uri -> MonolockContender.of(uri, MonolockContender.Style.FAIR)),
  /** Permits of a semaphore. */
  PERMIT(
      "Monolock permit",
      "#4f8f2f",
      uri -> MonolockContender.of(uri, MonolockContender.Style.PERMIT)),
  /** On the server that Sentinels name. */
  SENTINEL(
      "Monolock, Sentinel",
      "#2f9e4f",
      uri -> MonolockContender.of(uri, MonolockContender.Style.ACQUIRE)),
  /** On a cluster, all of whose servers are named. */
  CLUSTER("Monolock, Cluster", "#b07d12", MonolockContender::clustered),
  /** On a server with a replica. */
  REPLICATED(
      "Monolock, one replica",
      "#cf4c9a",
      uri -> MonolockContender.of(uri, MonolockContender.Style.ACQUIRE)),
  /** On several servers, all of which are named. */
  QUORUM("Monolock, quorum of 3", "#946d4f", MonolockContender::quorum),
  /** Redisson's reactive API. */
  REDISSON("Redisson", "#e0533f", uri -> new RedissonContender(uri, LockType.EXCLUSIVE)),
  /** Its fenced lock. */
  REDISSON_FENCED("Redisson fenced", "#e0533f", uri -> new RedissonContender(uri, LockType.FENCED)),
  /** Its fair lock. */
  REDISSON_FAIR("Redisson fair", "#e0533f", uri -> new RedissonContender(uri, LockType.FAIR)),
  /** The read lock of its read-write lock. */
  REDISSON_READ("Redisson read", "#e0533f", uri -> new RedissonContender(uri, LockType.READ)),
  /** Its semaphore with expiring permits. */
  REDISSON_PERMIT("Redisson permit", "#e0533f", uri -> new RedissonContender(uri, LockType.PERMIT)),
  /** Its blocking API. */
  REDISSON_BLOCKING("Redisson, blocking", "#e0533f", RedissonContender::blocking),
  /** A locked method that returns a Mono. */
  LOCKED("@Locked, reactive", "#12958c", AnnotationContender::new),
  /** A locked method that blocks its caller. */
  LOCKED_BLOCKING("@Locked, blocking", "#2f81f7", AnnotationContender::blocking),
  /** No lock, a round trip. */
  PING("PING", "#5f87a8", PingContender::new);

  private final String title;
  private final String colour;
  private final Function<String, Contender> factory;

  Contenders(String title, String colour, Function<String, Contender> factory) {
    this.title = title;
    this.colour = colour;
    this.factory = factory;
  }

  /**
   * What it is called in tables and charts.
   *
   * @return the name
   */
  public String title() {
    return title;
  }

  /**
   * The colour of its bars in every chart; stands out from white as from black.
   *
   * @return {@code #rrggbb}
   */
  public String colour() {
    return colour;
  }

  /**
   * Opens it on a server, or on several.
   *
   * @param uri the server, or all servers with commas between them
   * @return the contender
   */
  public Contender open(String uri) {
    return factory.apply(uri);
  }
}
