// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.command;

import static io.monolock.redis.command.KeyNames.ABOUT;
import static io.monolock.redis.command.KeyNames.HOLDERS;

import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.ErrorReply;
import io.monolock.redis.support.LuaScript;
import io.monolock.store.Holder;
import io.monolock.store.LockInfo;
import io.monolock.store.LockInfo.HoldMode;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Administrative access to single keys: reading their holders, and releasing them by force. */
public final class Inspection {

  private static final LuaScript INSPECT = LuaScript.load("inspect");
  private static final LuaScript HOLDERS_OF = LuaScript.load("holders_of");
  private static final LuaScript QUEUE_LENGTH = LuaScript.load("queue_length");
  private static final LuaScript FORCE_RELEASE = LuaScript.load("force_release");

  /** The reply to a force release that needs the auxiliary keys too. */
  private static final long IS_SHARED = 2;

  private static final String SHARED_VALUE = "monolock:shared:";
  private static final String MOST_SHOWN = String.valueOf(LockStore.TOKEN_LENGTH + 64 * 1_024);
  private static final Pattern LOCK =
      Pattern.compile("[A-Za-z0-9_-]{" + LockStore.TOKEN_LENGTH + "}(.*)", Pattern.DOTALL);

  /**
   * Matches other clients' tokens that start like a Monolock value: hexadecimal text, a UUID, 32
   * bytes in Base64, or a JWT.
   */
  private static final Pattern LONGER_TOKEN =
      Pattern.compile("[0-9A-Fa-f-]{32}.*|[A-Za-z0-9+/]{43}=|eyJ[\\w-]+\\.eyJ.*", Pattern.DOTALL);

  private final ScriptSender scripts;

  public Inspection(ScriptSender scripts) {
    this.scripts = scripts;
  }

  /** Emits at most the given number of holders of a key. */
  public Flux<Holder> holders(String key, int most) {
    return read(key)
        .flatMapMany(state -> holders(key, state, most))
        .onErrorMap(e -> !(e instanceof StoreFailure), ErrorMapping::ofUnexpectedReply);
  }

  private Flux<Holder> holders(String key, List<?> state, int most) {
    LockKeys keys = LockKeys.of(key);
    Flux<Holder> ofLockKey = Mono.justOrEmpty(holder(key, state)).flux();
    return value(state).startsWith(SHARED_VALUE)
        ? scripts
            .list(
                HOLDERS_OF,
                all(keys),
                HOLDERS_OF
                    .args()
                    .with("maxHolders", Integer.toString(most))
                    .with("maxBytes", MOST_SHOWN)
                    .toArray())
            .flatMapIterable(holders -> sharing(key, holders))
            // If the holders were evicted, the lock key alone keeps the lock.
            .switchIfEmpty(ofLockKey)
        : ofLockKey;
  }

  /**
   * Describes a key for a listing; empty unless its value has the format of a lock. No auxiliary
   * key has that format.
   */
  public Mono<LockInfo> describe(String key) {
    return read(key)
        .flatMap(state -> describe(key, state))
        .onErrorMap(e -> !(e instanceof StoreFailure), ErrorMapping::ofUnexpectedReply);
  }

  private Mono<LockInfo> describe(String key, List<?> state) {
    boolean isShared = value(state).startsWith(SHARED_VALUE);
    if (!isShared && !LOCK.matcher(value(state)).matches()) {
      return Mono.empty();
    }
    HoldMode mode = isShared ? HoldMode.SHARED : HoldMode.EXCLUSIVE;
    Optional<Duration> remaining = holder(key, state).flatMap(Holder::remaining);
    Holder unknown = new Holder(key, Optional.empty(), remaining, true);
    // A value without a TTL may be application data that happens to start like a token.
    Flux<Holder> holders =
        remaining.isEmpty() ? Flux.just(unknown) : holders(key, state, LockStore.MOST_HOLDERS);
    return holders
        .onErrorReturn(Inspection::isRejected, unknown)
        .collectList()
        .flatMap(all -> queued(key).map(queued -> new LockInfo(key, mode, remaining, all, queued)));
  }

  private Mono<OptionalInt> queued(String key) {
    LockKeys keys = LockKeys.of(key);
    String[] names = scripts.keyNames().auxiliaryOf(keys, KeyNames.QUEUE, KeyNames.OVERFLOW);
    return scripts
        .integer(QUEUE_LENGTH, names)
        .map(length -> OptionalInt.of(length.intValue()))
        .onErrorReturn(Inspection::isRejected, OptionalInt.empty());
  }

  /**
   * ACLs, hash slots or a migration can make auxiliary keys unreadable, which must not end a
   * listing.
   */
  private static boolean isRejected(Throwable error) {
    return ErrorReply.in(error) != null;
  }

  /** Emits the reply of inspect.lua. */
  private Mono<List<?>> read(String key) {
    LockKeys keys = LockKeys.of(key);
    return scripts.list(
        INSPECT,
        scripts.keyNames().of(keys),
        INSPECT.args().with("maxBytes", MOST_SHOWN).toArray());
  }

  private static String value(List<?> state) {
    return state.size() > 1 ? (String) state.get(1) : "";
  }

  private String[] all(LockKeys keys) {
    return scripts.keyNames().of(keys, HOLDERS, ABOUT);
  }

  /** Decodes the holders from the remaining milliseconds and the metadata of each. */
  private static List<Holder> sharing(String key, List<?> answer) {
    return IntStream.range(0, answer.size() / 2)
        .mapToObj(
            i ->
                new Holder(
                    key,
                    answer.get(2 * i + 1) instanceof String metadata
                        ? Optional.of(metadata)
                        : Optional.empty(),
                    Optional.of(Duration.ofMillis((Long) answer.get(2 * i)))))
        .toList();
  }

  /** Decodes a holder from the key's {@code PTTL} and, if the key is a string, its value. */
  private static Optional<Holder> holder(String key, List<?> answer) {
    long pttl = (Long) answer.get(0);
    if (pttl == -2) {
      return Optional.empty();
    }
    Optional<Duration> remaining =
        pttl < 0 ? Optional.empty() : Optional.of(Duration.ofMillis(pttl));
    if (answer.size() == 1) {
      return Optional.of(new Holder(key, Optional.empty(), remaining, false));
    }
    String value = (String) answer.get(1);
    Matcher lock = LOCK.matcher(value);
    boolean hasToken = lock.matches();
    Optional<String> metadata =
        hasToken && !LONGER_TOKEN.matcher(value).matches()
            ? Optional.of(lock.group(1))
            : Optional.empty();
    return Optional.of(new Holder(key, metadata, remaining, hasToken || remaining.isPresent()));
  }

  /** Deletes a key regardless of its owner token. Emits false if the key was free. */
  public Mono<Boolean> forceRelease(String key) {
    LockKeys keys = LockKeys.of(key);
    return scripts
        .integer(FORCE_RELEASE, scripts.keyNames().of(keys))
        .flatMap(
            answer ->
                answer == IS_SHARED
                    ? scripts.isDone(FORCE_RELEASE, all(keys))
                    : Mono.just(answer == 1));
  }
}
