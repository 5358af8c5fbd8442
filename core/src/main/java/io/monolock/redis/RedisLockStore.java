// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.ScriptAnswers.flag;
import static io.monolock.redis.ScriptAnswers.millis;
import static io.monolock.redis.ScriptSender.MARKER;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import io.monolock.redis.ScriptSender.Acquisition;
import io.monolock.store.Grant;
import io.monolock.store.Holder;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreHealth;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.store.Transfer;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Keeps locks in Redis: version 6.2 or newer, Valkey, or a server that is compatible with them.
 *
 * <p>Creating a store sends nothing and never blocks. Its connections are opened on first use,
 * shared by all calls, and opened anew after they were lost. They are the store's own, so that
 * locks never queue behind the other traffic of an application; the client belongs to the
 * application, which shuts it down after the locker is closed.
 *
 * <h2>Two connections</h2>
 *
 * <p>All calls go over one connection, except the attempts of waiters, that is, of acquisitions
 * that another holder makes wait: they go over a second connection, which is opened for the first
 * waiter. There, Redis tracks the keys that are read, and pushes a message when one of them is
 * released, expires, is deleted or overwritten, by any client. So nothing is pushed to a process
 * without waiters, and many waiters delay no release.
 *
 * <p>That needs RESP3, which is Lettuce's default, and the command {@code CLIENT TRACKING}. Where
 * either is missing, one warning is logged, and waiters only try again by themselves, as they also
 * do while the second connection is down.
 *
 * <h2>What is in Redis</h2>
 *
 * <p>Each key of a lock holds a string, the token followed by the metadata, and has a time to live:
 * what {@code SET key token NX PX ttl} writes. A client in any language that keeps to that excludes
 * this store, and is excluded by it, on the same keys. A key whose value does not start with the
 * token has another holder and is never changed, except by {@link #forceRelease}.
 *
 * <p>For a fenced lock, the key with the suffix {@code :fence} holds the last fencing number, a
 * blank, and the token that it was issued to; it lives for 24 hours. The number is the server's
 * time in microseconds or one more than the last number, whichever is higher.
 *
 * <p>A key that is shared, or held by permits, holds {@code monolock:shared:} and when that began.
 * It has the time to live of its last holder. The holders are in the key with the suffix {@code
 * :shared}, a zset of tokens and their deadlines, and what they stored in the one with the suffix
 * {@code :about}, a hash. Other clients see a lock of another holder.
 *
 * <p>Waiters that are served in the order of arrival have places in the key with the suffix {@code
 * :queue}, a hash that lives for 6 s after it was last written.
 *
 * <p>{@link Builder#keyPrefix} puts a text in front of all these keys.
 *
 * <p>A member of a quorum keeps in the key {@code monolock:beginning} since when it has forgotten
 * nothing; the key lives for half a year to a year after it was last read. It is refused as the key
 * of a lock.
 *
 * <h2>What it needs of Redis</h2>
 *
 * <p>Each call is one script. Which commands and keys a user of Redis needs for what, is in
 * docs/operations.md.
 *
 * <h2>When another server becomes the primary</h2>
 *
 * <p>Calls that are under way fail, and may have taken effect or not; later ones go to the new
 * primary as soon as it is known. A connection to a server that has become a replica is closed as
 * soon as the server says so, and a replica never answers that a lock is not held. All these
 * failures are {@linkplain io.monolock.store.StoreFailure#isTransient() transient}. But replicas
 * get writes a little later than the primary: a lock that was granted just before may be unknown to
 * the new primary, and be granted again. {@link Builder#replicas} makes that less likely. Replicas
 * must not be writable ({@code replica-read-only no}).
 *
 * <p>Calls fail with {@link io.monolock.store.StoreFailure} only. Their signals may come in threads
 * of Lettuce, which must not be blocked. A call that was sent takes effect even if it is cancelled.
 */
public final class RedisLockStore implements LockStore {

  private static final Acquisition ACQUIRE = Acquisition.load("acquire");
  private static final LuaScript EXTEND = LuaScript.load("extend");
  private static final LuaScript RELEASE = LuaScript.load("release");
  private static final LuaScript REMAINING = LuaScript.load("remaining");
  private static final LuaScript SHARES = LuaScript.load("shares");
  private static final LuaScript TRANSFER = LuaScript.load("transfer");
  private static final LuaScript RAISE_FENCE = LuaScript.load("raise_fence");
  private static final LuaScript INCARNATION = LuaScript.load("incarnation");

  /** For {@link VersionCheck}; read with this class, as threads of Lettuce must not block. */
  static final LuaScript VERSION = LuaScript.load("version");

  /** More than a locker's default for a call: no check gives up a connection before that does. */
  private static final Duration LONGEST_CHECK = Duration.ofSeconds(3);

  final ScriptSender scripts;
  private final Topology topology;
  private final Companions companions;
  private final Inspection inspection;
  private final String prefix;

  private RedisLockStore(Builder builder) {
    this.prefix = builder.keyPrefix;
    WakeUps wakeUps = new WakeUps();
    this.topology = builder.topology.apply(builder, wakeUps);
    this.companions =
        new Companions(prefix, builder.hashTagAuxiliaryKeys || topology instanceof ClusterTopology);
    this.scripts = new ScriptSender(topology, companions, wakeUps, builder.replicas);
    this.inspection = new Inspection(scripts);
  }

  /**
   * A store on the server that the client was created for.
   *
   * <p>Prefer {@link #create(RedisClient, RedisURI)}. Lettuce blocks a thread until a connection to
   * the server of a client is open, so each attempt keeps one. And as this store does not know the
   * address, it finds no other server when this one has become a replica, and waits for a Sentinel
   * that hangs.
   *
   * @param client a client that was created with a {@link RedisURI}; if it was not, every call
   *     fails with a {@link io.monolock.store.StoreFailure} of reason {@code MISUSE}
   * @return a new store
   */
  public static RedisLockStore create(RedisClient client) {
    return builder(client).build();
  }

  /**
   * A store on the server that the URI names, or on the one that the Sentinels in the URI name.
   *
   * <p>The Sentinels are asked each time a connection is opened. If a lone server turns out to be a
   * replica, the store uses its primary instead, provided that the user of Redis may run {@code
   * ROLE} and that the address the replica gives can be reached from here. With credentials that
   * takes {@link Builder#followWithCredentials}.
   *
   * @param client a client, with or without a {@link RedisURI} of its own
   * @param uri the server, or the Sentinels that know it; its timeout bounds the opening of a
   *     connection, not the calls
   * @return a new store
   */
  public static RedisLockStore create(RedisClient client, RedisURI uri) {
    return builder(client, uri).build();
  }

  /**
   * A store on the primary among some servers.
   *
   * <p>They are asked for their role each time a connection is opened; if none is the primary, the
   * servers that they replicate are asked. If two of them say that they are the primary, calls fail
   * with a transient failure until one is made a replica: a lock might be held on both.
   *
   * @param client a client, with or without a {@link RedisURI} of its own
   * @param uris the servers, one or more, in any order; no Sentinels
   * @return a new store
   */
  public static RedisLockStore create(RedisClient client, Collection<RedisURI> uris) {
    return builder(client, uris).build();
  }

  /**
   * A store on a cluster.
   *
   * <p>Keys that are locked together must be in one hash slot. Each master gets connections as a
   * lone server does, when it is first needed, with the options and the threads of the client. The
   * client itself only provides the view of the cluster. Calls follow a slot that moves, and the
   * view is renewed when a server answers that it is out of date or does not answer; the client's
   * own refresh need not be on.
   *
   * <p>A cluster client does not always show its credentials and whether it uses TLS. Where they
   * are needed and not shown, calls fail; {@link #builder(RedisClusterClient, RedisURI)} takes
   * them.
   *
   * @param client a client that was created with the {@link RedisURI} of some of the servers
   * @return a new store
   */
  public static RedisLockStore create(RedisClusterClient client) {
    return builder(client).build();
  }

  /**
   * Begins to build a store as {@link #create(RedisClient)} creates it.
   *
   * @param client a client that was created with a {@link RedisURI}
   * @return a builder with the defaults
   */
  public static Builder builder(RedisClient client) {
    Objects.requireNonNull(client, "client must not be null");
    return on(settings -> ClientUri.connectionFactory(client));
  }

  /**
   * Begins to build a store as {@link #create(RedisClient, RedisURI)} creates it.
   *
   * @param client a client, with or without a {@link RedisURI} of its own
   * @param uri the server, or the Sentinels that know it
   * @return a builder with the defaults
   */
  public static Builder builder(RedisClient client, RedisURI uri) {
    Objects.requireNonNull(client, "client must not be null");
    Objects.requireNonNull(uri, "uri must not be null");
    return on(
        settings ->
            SentinelConnectionFactory.areIn(uri)
                ? new SentinelConnectionFactory(client, uri)
                : new PrimaryFinder(client, List.of(uri), false, settings.trustsReplicas));
  }

  /**
   * Begins to build a store as {@link #create(RedisClient, Collection)} creates it.
   *
   * @param client a client, with or without a {@link RedisURI} of its own
   * @param uris the servers, one or more; no Sentinels
   * @return a builder with the defaults
   */
  public static Builder builder(RedisClient client, Collection<RedisURI> uris) {
    Objects.requireNonNull(client, "client must not be null");
    List<RedisURI> servers = List.copyOf(uris);
    PrimaryFinder.check(servers);
    return on(settings -> new PrimaryFinder(client, servers, true, settings.trustsReplicas));
  }

  /**
   * Begins to build a store as {@link #create(RedisClusterClient)} creates it.
   *
   * @param client a client that was created with the {@link RedisURI} of some of the servers
   * @return a builder with the defaults
   */
  public static Builder builder(RedisClusterClient client) {
    Objects.requireNonNull(client, "client must not be null");
    return new Builder((settings, wakeUps) -> new ClusterTopology(client, null, wakeUps));
  }

  /**
   * Begins to build a store on a cluster, as {@link #create(RedisClusterClient)} creates it, whose
   * connections have the settings of a URI.
   *
   * @param client a client that was created with the {@link RedisURI} of some of the servers
   * @param uri the user, TLS, timeout and name of all connections; its host and port do not count
   * @return a builder with the defaults
   */
  public static Builder builder(RedisClusterClient client, RedisURI uri) {
    Objects.requireNonNull(client, "client must not be null");
    Objects.requireNonNull(uri, "uri must not be null");
    return new Builder((settings, wakeUps) -> new ClusterTopology(client, uri, wakeUps));
  }

  private static Builder on(Function<Builder, ConnectionFactory> factory) {
    return new Builder((settings, wakeUps) -> new RedisNode(factory.apply(settings), wakeUps));
  }

  /** Settings of a store. A builder can build several stores. */
  public static final class Builder {

    private final BiFunction<Builder, WakeUps, Topology> topology;
    private @Nullable Replicas replicas;
    private String keyPrefix = "";
    private boolean trustsReplicas;
    private boolean hashTagAuxiliaryKeys;

    private Builder(BiFunction<Builder, WakeUps, Topology> topology) {
      this.topology = topology;
    }

    /**
     * Puts a text in front of each key in Redis, so that locks and the data of applications never
     * meet. Callers, messages and metrics use keys without it. It counts towards the length of a
     * key, and is part of everything that the store keeps. Clients in other languages exclude this
     * store with the whole key.
     *
     * @param prefix what each key begins with, such as {@code lock:}; by default nothing. A brace
     *     in it is refused, as it would decide on the hash slot of all keys
     * @return this builder
     */
    public Builder keyPrefix(String prefix) {
      Objects.requireNonNull(prefix, "prefix must not be null");
      if (prefix.contains("{") || prefix.contains("}")) {
        throw new IllegalArgumentException(
            "prefix must have no brace, was " + LockKeys.escaped(prefix));
      }
      keyPrefix = prefix.isEmpty() ? prefix : LockKeys.of(prefix).asList().get(0);
      return this;
    }

    /**
     * Keeps the auxiliary keys of a lock in the hash slot of the lock key, for example {@code
     * {order:42}:queue} instead of {@code order:42:queue}. Enable this for a clustered service
     * behind a single address, where fenced, fair and shared locks and permits otherwise fail with
     * {@code CROSSSLOT}. A store created from a {@link RedisClusterClient} always uses these names.
     *
     * <p>All processes that use the same locks must have the same setting.
     *
     * @param enabled whether to add hash tags; {@code false} by default
     * @return this builder
     */
    public Builder hashTagAuxiliaryKeys(boolean enabled) {
      hashTagAuxiliaryKeys = enabled;
      return this;
    }

    /**
     * Allows to send the credentials of a server that turns out to be a replica to its primary, at
     * the address that the replica names. By default they are sent to servers that were named only:
     * a replica that has credentials is not followed to any other address, as it may be that of a
     * stranger.
     *
     * @param follow whether to trust the replicas
     * @return this builder
     */
    public Builder followWithCredentials(boolean follow) {
      trustsReplicas = follow;
      return this;
    }

    /**
     * Makes a grant count only once replicas have it. After each grant, and each hand-over from one
     * holder to the next, Redis is asked with {@code WAIT}; if too few replicas have it in time,
     * the call fails with a {@link io.monolock.store.StoreFailure} of reason {@code
     * NOT_REPLICATED}, which is worth trying again. The primary has the keys then: a locker asks
     * for them again, or releases them, as it does after each call in doubt.
     *
     * <p>It costs one more round trip for each grant, and the time that replicas take. By default
     * grants wait for none. Only grants do: if a primary fails, a lock may end on the new one as
     * early as without its last extension, and its next extension then finds it lost.
     *
     * <p>A grant that counts can still be lost: when a replica without it is promoted, or when a
     * replica that had it restarts empty. So {@code WAIT} is no quorum.
     *
     * <p>The grants of a server have a connection of their own, so that none delays extensions and
     * releases. One {@code WAIT} stands for all grants since the last one; a call that comes
     * meanwhile is sent afterwards.
     *
     * @param number how many replicas, 1 or more; more than the server has is never reached
     * @param timeout how long to wait for them, 1 ms to 24 hours, rounded up to whole milliseconds;
     *     as the {@code commandTimeout} of the locker ends an attempt too, shorter than half of
     *     that
     * @return this builder
     */
    public Builder replicas(int number, Duration timeout) {
      replicas = new Replicas(number, timeout);
      return this;
    }

    /**
     * Creates a store, which sends nothing.
     *
     * @return a new store
     */
    public RedisLockStore build() {
      return new RedisLockStore(this);
    }
  }

  /**
   * Opens the connections that the first calls need, so that no caller waits for that. To be
   * subscribed when an application starts; leaving it out costs the first call the time. In a
   * cluster, the connections to all masters are opened.
   *
   * <p>It fails with {@link io.monolock.store.StoreFailure} if a connection cannot be opened, after
   * the timeout of the {@link RedisURI} at the latest; calls try again by themselves. Cancelling it
   * changes nothing. It signals in a thread of Lettuce.
   *
   * @return completes when the connections are open
   */
  public Mono<Void> warmUp() {
    return topology.warmUp(scripts.replicas != null);
  }

  @Override
  public LockStore in(Mode mode) {
    if (mode.permits() > 1) {
      return new SharedLocks(this, mode.permits());
    }
    return mode.fair() ? new FairLocks(this) : this;
  }

  @Override
  public void check(LockKeys keys, Duration longest, boolean fenced) {
    for (String key : keys.asList()) {
      String name = companions.name(key);
      // also where a store with another prefix has it
      if (name.endsWith(MARKER)) {
        throw new IllegalArgumentException("a key must not be " + name + ", which is in use");
      }
      if (!prefix.isEmpty()) {
        LockKeys unused = LockKeys.of(name);
      }
    }
    companions.checkSlots(keys, fenced);
  }

  /**
   * {@inheritDoc}
   *
   * <p>While {@link #wakeUps} of the keys has a subscriber, the attempt goes over the tracked
   * connection, unless that is still being opened.
   */
  @Override
  public Mono<Grant> acquire(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced) {
    boolean waiting = scripts.isOfWaiter(keys);
    return scripts
        .acquire(
            keys,
            waiting,
            ACQUIRE,
            names(keys, fenced),
            fenced,
            waiting || fenced
                ? new String[] {
                  token,
                  metadata,
                  millis(ttl),
                  flag(fenced),
                  flag(waiting && scripts.replicas == null)
                }
                : new String[] {token, metadata, millis(ttl)})
        .flatMap(
            grant ->
                grant instanceof Grant.Busy busy && busy.shared()
                    ? unlessItShares(keys, token, busy)
                    : Mono.just(grant));
  }

  /**
   * Of holders that share a key, the token itself must be none. One whose user of Redis may not
   * share is none.
   */
  private Mono<Grant> unlessItShares(LockKeys keys, String token, Grant.Busy busy) {
    return scripts
        .isDone(keys, SHARES, companions.of(keys, Companions.HOLDERS), token)
        .onErrorReturn(
            e -> e instanceof StoreFailure failure && failure.reason() == Reason.PERMISSION, false)
        .flatMap(shares -> shares ? Mono.error(ErrorMapping.otherMode()) : Mono.just(busy));
  }

  @Override
  public Mono<Boolean> extend(LockKeys keys, String token, Duration ttl) {
    return scripts.isDone(keys, EXTEND, companions.of(keys), token, millis(ttl));
  }

  @Override
  public Mono<Boolean> release(LockKeys keys, String token, Duration keepFor) {
    String[] args = keepFor.isZero() ? new String[] {token} : new String[] {token, millis(keepFor)};
    return scripts.isDone(keys, RELEASE, companions.of(keys), args);
  }

  @Override
  public Mono<Duration> remaining(LockKeys keys, String token) {
    return scripts.integer(keys, REMAINING, companions.of(keys), token).map(Duration::ofMillis);
  }

  /**
   * In one script if the first token holds all keys; else the answer is that of an acquisition by
   * the second token.
   */
  @Override
  public Mono<Transfer> transfer(
      LockKeys keys, String from, String to, String metadata, Duration ttl, boolean fenced) {
    return scripts.transfer(
        keys,
        TRANSFER,
        names(keys, fenced),
        fenced,
        () -> acquire(keys, to, metadata, ttl, fenced),
        from,
        to,
        metadata,
        millis(ttl),
        flag(fenced));
  }

  @Override
  public Mono<Boolean> raiseFence(LockKeys keys, String token, long number) {
    return scripts.isDone(keys, RAISE_FENCE, names(keys, true), token, Long.toString(number));
  }

  @Override
  public Mono<Holder> inspect(String key) {
    return inspection.holders(key, 1).next();
  }

  /**
   * {@inheritDoc}
   *
   * <p>A key that is shared takes two commands.
   */
  @Override
  public Flux<Holder> holders(String key) {
    return inspection.holders(key, MOST_HOLDERS);
  }

  @Override
  public Mono<Boolean> forceRelease(String key) {
    return inspection.forceRelease(key);
  }

  /**
   * {@inheritDoc}
   *
   * <p>A server counts as one that has forgotten when it was restarted, even if it has loaded its
   * data, as it may have lost the last writes; when it was a replica before; and when it was
   * emptied. It remembers since the first grant after that. So a member may also be a primary with
   * replicas that take over. Not a cluster, whose servers forget each for itself.
   *
   * <p>The first two show in the replication id. That also changes with the first replica of a
   * server, or a backup by {@code redis-cli --rdb}, and once there was no replica for {@code
   * repl-backlog-ttl}. These count, too, as nothing tells for sure that no data was lost.
   */
  @Override
  public void becomeMember() {
    if (topology instanceof ClusterTopology) {
      throw new IllegalArgumentException(
          "a member of a quorum must be one server, or a primary and its replicas, not a cluster");
    }
    if (scripts.replicas != null) {
      throw new IllegalArgumentException(
          "a member of a quorum must be built without replicas(...), which the quorum replaces");
    }
    scripts.isMember = true;
  }

  @Override
  public Mono<Void> declareNew() {
    LockKeys marker = LockKeys.of(MARKER);
    return scripts.list(marker, INCARNATION, companions.of(marker), flag(true)).then();
  }

  /**
   * {@inheritDoc}
   *
   * <p>Emits when Redis pushes that one of the keys has changed since the last attempt over the
   * tracked connection, once upon the subscription if that connection is open, and each time it has
   * been opened. Pushes after which no attempt is granted, dozens in a row, are passed on no more
   * often than the waiter tries by itself. It may emit in a thread of Lettuce.
   */
  @Override
  public Flux<LockKeys> wakeUps(LockKeys keys) {
    return scripts.wakeUps.of(
        keys,
        companions.of(keys, Companions.HOLDERS, Companions.QUEUE),
        () -> topology.openWait(companions.first(keys)));
  }

  /**
   * {@inheritDoc}
   *
   * <p>Sends a {@code PING} over each open connection, a command that a user of Redis needs for
   * this only. Without an answer for 3 s it fails with reason {@code TIMEOUT}, and connections that
   * died unnoticed are given up then, even if the caller no longer waits: the next check goes over
   * new ones.
   */
  @Override
  public Mono<StoreHealth> health() {
    return Answers.within(LONGEST_CHECK, topology.health(), topology::overdue);
  }

  @Override
  public Flux<String> primaryChanges() {
    return topology.primaryChanges();
  }

  @Override
  public Flux<String> warnings() {
    return topology.warnings();
  }

  @Override
  public Duration overdue(Duration timeout) {
    return topology.overdue(timeout);
  }

  @Override
  public Mono<Void> close() {
    return topology.close();
  }

  private String[] names(LockKeys keys, boolean fenced) {
    return fenced ? companions.of(keys, Companions.FENCE) : companions.of(keys);
  }
}
