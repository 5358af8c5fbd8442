// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.lettuce.core.RedisClient;
import io.lettuce.core.api.reactive.RedisReactiveCommands;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.Turn;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.Arrays;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** A deliberately broken store that injects bugs into shared locks, semaphores and queues. */
final class BrokenSharingStore implements InvocationHandler {

  private final LockStore store;
  private final Mono<RedisReactiveCommands<String, String>> commands;
  private final InjectedBug bug;

  /** The store's view for a shared or fair mode, or null if this wraps the store itself. */
  private final @Nullable LockStore view;

  private BrokenSharingStore(
      LockStore store,
      Mono<RedisReactiveCommands<String, String>> commands,
      InjectedBug bug,
      @Nullable LockStore view) {
    this.store = store;
    this.commands = commands;
    this.bug = bug;
    this.view = view;
  }

  @SuppressWarnings("deprecation") // Lettuce 6.6 has no replacement
  static LockStore of(ClientStore client, InjectedBug bug) {
    Mono<RedisReactiveCommands<String, String>> commands =
        Mono.fromCallable(() -> ((RedisClient) client.client()).connect().reactive())
            .retry()
            .subscribeOn(Schedulers.boundedElastic())
            .cache();
    return proxy(new BrokenSharingStore(client.store(), commands, bug, null));
  }

  private static LockStore proxy(BrokenSharingStore broken) {
    return (LockStore)
        Proxy.newProxyInstance(
            LockStore.class.getClassLoader(), new Class<?>[] {LockStore.class}, broken);
  }

  @Override
  public Object invoke(Object proxy, Method method, Object[] args) throws Throwable {
    if (method.getName().equals("in")) {
      return in((Mode) args[0]);
    }
    if (view == null) {
      return invoke(store, method, args);
    }
    if (bug == InjectedBug.DOOR && args != null && args[args.length - 1] instanceof Turn) {
      Class<?>[] types = Arrays.copyOf(method.getParameterTypes(), args.length - 1);
      return invoke(
          view,
          LockStore.class.getMethod(method.getName(), types),
          Arrays.copyOf(args, args.length - 1));
    }
    if (bug == InjectedBug.PLACE && method.getName().equals("leave")) {
      return keepQueueEntry((LockKeys) args[0]);
    }
    if (bug == InjectedBug.MARK && args != null && args[0] instanceof LockKeys keys) {
      args[0] = redirected(keys);
    }
    Object result = invoke(view, method, args);
    if (bug != InjectedBug.EXPIRY) {
      return result;
    }
    return switch (method.getName()) {
      case "acquire" ->
          overwriteTtlAfterGrant((Mono<?>) result, (LockKeys) args[0], (Duration) args[3]);
      case "release" -> keepTtlAfterRelease((Mono<?>) result, (LockKeys) args[0]);
      default -> result;
    };
  }

  private LockStore in(Mode mode) {
    boolean breaksQueue = bug == InjectedBug.DOOR || bug == InjectedBug.PLACE;
    if (mode.permits() == 1 && !(breaksQueue && mode.fair())) {
      return store.in(mode);
    }
    boolean isSemaphore = mode.permits() < Mode.UNLIMITED;
    int extraPermits = bug == InjectedBug.LIMIT && isSemaphore ? 1 : 0;
    LockStore shared = store.in(new Mode(mode.permits() + extraPermits, mode.fair()));
    return proxy(new BrokenSharingStore(store, commands, bug, shared));
  }

  private Mono<Void> keepQueueEntry(LockKeys keys) {
    return commands.flatMap(
        redis ->
            Flux.fromIterable(keys.asList())
                .concatMap(key -> redis.expire(key + ":queue", Duration.ofHours(1)))
                .then());
  }

  private static LockKeys redirected(LockKeys keys) {
    return LockKeys.of(
        keys.asList().stream().map(key -> key + ":elsewhere").collect(Collectors.toSet()));
  }

  private Mono<?> overwriteTtlAfterGrant(Mono<?> grant, LockKeys keys, Duration ttl) {
    return grant.delayUntil(
        reply ->
            reply instanceof Grant.Granted
                ? Flux.fromIterable(keys.asList()).concatMap(key -> expire(key, ttl.toMillis()))
                : Mono.empty());
  }

  /** Keeps the wrong TTL, which the release would otherwise correct. */
  private Mono<?> keepTtlAfterRelease(Mono<?> release, LockKeys keys) {
    String key = keys.asList().get(0);
    return commands
        .flatMap(redis -> redis.pttl(key))
        .flatMap(
            ttlMillis ->
                release.delayUntil(done -> ttlMillis > 0 ? expire(key, ttlMillis) : Mono.empty()));
  }

  private Mono<Boolean> expire(String key, long millis) {
    return commands.flatMap(redis -> redis.pexpire(key, millis));
  }

  private static Object invoke(LockStore store, Method method, Object[] args) throws Throwable {
    try {
      return method.invoke(store, args);
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
  }
}
