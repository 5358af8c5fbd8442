// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import java.time.Duration;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * The interface to implement for a place that keeps locks.
 *
 * <p>A call does nothing until it is subscribed. Then it
 *
 * <ul>
 *   <li>is atomic: it reads and checks everything before its first write;
 *   <li>emits exactly one value, or fails with {@link StoreFailure} (only {@link #inspect} and
 *       {@link #health} may be empty, {@link #declareNew} and {@link #leave} are, and {@link
 *       #holders} are any number);
 *   <li>is safe to repeat with the same token, as when there was no answer;
 *   <li>never blocks the thread that subscribes.
 * </ul>
 *
 * <p>A cancelled call may still take effect. The engine never cancels an acquisition or a release;
 * it waits for the answer in the background, and releases a grant whose caller has gone.
 *
 * <p>A token has exactly {@value #TOKEN_LENGTH} characters, so that no token is a prefix of
 * another. Each {@code ttl} and {@code keepFor} is in whole milliseconds. A store belongs to one
 * locker, which closes it.
 */
public interface LockStore {

  /** How many characters a token has: {@value}. */
  int TOKEN_LENGTH = 22;

  /** How many {@link #holders} of a key are shown at most: {@value}. */
  int MOST_HOLDERS = 1_000;

  /**
   * Refuses keys that this store can never take together, and locks that may live longer than it
   * allows. Called when a lock is assembled; sends nothing.
   *
   * @param keys the keys of one lock
   * @param longest how long its keys are to live at a time: the ttl, or for how long the lock is to
   *     be held at least, whichever is longer
   * @param fenced whether a fencing number will be asked for
   * @throws IllegalArgumentException saying the rule and the keys or the time
   */
  default void check(LockKeys keys, Duration longest, boolean fenced) {}

  /**
   * The same place, with each call in this mode: {@link #acquire} and {@link #transfer} grant as
   * the mode says, and {@link #extend}, {@link #release} and {@link #remaining} are about what was
   * granted in this mode. Calls that are about no token are the same in all modes. Closing a view
   * is closing the store. Called when a lock is assembled; sends nothing.
   *
   * <p>Holders that share keys, by permits or without a limit, have a time to live each. The keys
   * are held until the last of them has ended; meanwhile no call in the exclusive mode gets them. A
   * token that has a key in one of the two ways and asks for it in the other is a {@link
   * StoreFailure} of reason {@code MISUSE}, and nothing is changed.
   *
   * @param mode how many may hold the keys at one time
   * @return this store in that mode; by default itself for {@link Mode#EXCLUSIVE}
   * @throws IllegalArgumentException if this store does not have the mode; by default for any other
   */
  default LockStore in(Mode mode) {
    if (mode.equals(Mode.EXCLUSIVE)) {
      return this;
    }
    throw new IllegalArgumentException(
        getClass().getName()
            + " does not support shared(true), permits(n) or fair(true); use a non-fair exclusive lock or implement LockStore.in(Mode)");
  }

  /**
   * Takes all keys or none. Keys that already carry this token count as free; they are written
   * again, and their time to live is never shortened.
   *
   * @param keys the keys
   * @param token the token of the new holder
   * @param metadata stored behind the token, may be empty
   * @param ttl how long the keys live from now on at least, 1 ms or more
   * @param fenced whether to issue a fencing number: above every number issued before for any of
   *     the keys; the same number again if this very acquisition is repeated
   * @return granted or busy
   */
  Mono<Grant> acquire(LockKeys keys, String token, String metadata, Duration ttl, boolean fenced);

  /**
   * An acquisition by a waiter that keeps its place in the order of arrival, over all processes. As
   * long as the answer is busy, the token has a place in the queue of each key, by the time it has
   * waited. Calls in a {@linkplain #in mode} that keeps the order are refused while a waiter has a
   * place before them that excludes them; those without a turn come last, and take no place.
   *
   * <p>A place is kept for about 3 s; so a waiter repeats this call at least once a second, and one
   * that has died is passed over. A place that was lost is taken again where it was. It ends with a
   * grant, or when the waiter gives it up with {@link #leave}.
   *
   * @param keys the keys
   * @param token the token of the new holder
   * @param metadata stored behind the token, may be empty
   * @param ttl how long the keys live from now on at least, 1 ms or more
   * @param fenced whether to issue a fencing number
   * @param turn for how long it has waited
   * @return granted or busy; by default that of an acquisition without a turn
   */
  default Mono<Grant> acquire(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced, Turn turn) {
    return acquire(keys, token, metadata, ttl, fenced);
  }

  /**
   * Gives up the places that a token has in the queues of the keys. What it holds stays.
   *
   * @param keys the keys
   * @param token the token of a waiter
   * @return completes when it has none; by default at once, as there are no queues
   */
  default Mono<Void> leave(LockKeys keys, String token) {
    return Mono.empty();
  }

  /**
   * Extends the time to live of all keys if every one still carries the token.
   *
   * @param keys the keys
   * @param token the token of the holder
   * @param ttl how long the keys live from now on at least, 1 ms or more; never shortens
   * @return true if done; false, with nothing changed, if a key does not carry the token
   */
  Mono<Boolean> extend(LockKeys keys, String token, Duration ttl);

  /**
   * Frees all keys if every one still carries the token.
   *
   * @param keys the keys
   * @param token the token of the holder
   * @param keepFor when more than zero, the keys are not freed but live for this long from now,
   *     longer or shorter than they would have
   * @return true if done; false, with nothing changed, if a key does not carry the token
   */
  Mono<Boolean> release(LockKeys keys, String token, Duration keepFor);

  /**
   * How long all keys still carry the token.
   *
   * @param keys the keys
   * @param token the token of the holder
   * @return the shortest time to live among the keys; zero if a key does not carry the token
   */
  Mono<Duration> remaining(LockKeys keys, String token);

  /**
   * Frees the keys of one token and takes them for another. By default a release, then an
   * acquisition; a store that can do both in one step does.
   *
   * <p>When it is repeated and the keys carry the second token already, it answers granted. When
   * the keys were freed but the acquisition failed for a while, the transfer is {@linkplain
   * StoreFailure#isInDoubt in doubt}, as half of it took effect.
   *
   * @param keys the keys
   * @param from the token of the present holder
   * @param to the token of the next holder
   * @param metadata stored behind the second token
   * @param ttl how long the keys live from now on, 1 ms or more
   * @param fenced whether to issue a fencing number for the second token
   * @return whether the first token released them, and what the second one got
   */
  default Mono<Transfer> transfer(
      LockKeys keys, String from, String to, String metadata, Duration ttl, boolean fenced) {
    return Transfer.inSteps(
        release(keys, from, Duration.ZERO), () -> acquire(keys, to, metadata, ttl, fenced));
  }

  /**
   * A transfer to a waiter, in the order of arrival: if another one has a place before it that
   * excludes it, the keys are only freed, and it gets the place that the time it has waited
   * deserves.
   *
   * @param keys the keys
   * @param from the token of the present holder
   * @param to the token of the next holder
   * @param metadata stored behind the second token
   * @param ttl how long the keys live from now on, 1 ms or more
   * @param fenced whether to issue a fencing number for the second token
   * @param next for how long the next holder has waited
   * @return whether the first token released them, and what the second one got; by default that of
   *     a release and an acquisition with this turn
   */
  default Mono<Transfer> transfer(
      LockKeys keys,
      String from,
      String to,
      String metadata,
      Duration ttl,
      boolean fenced,
      Turn next) {
    return Transfer.inSteps(
        release(keys, from, Duration.ZERO), () -> acquire(keys, to, metadata, ttl, fenced, next));
  }

  /**
   * Makes sure that later fencing numbers of the keys are above the given number. Needed by stores
   * that are members of a quorum.
   *
   * @param keys the keys
   * @param token the token of the holder
   * @param number the number that the holder got from another member
   * @return true if the stored number of every key is at least this now; false, with nothing
   *     changed, if a key does not carry the token; by default false, as without fencing numbers
   *     there is nothing to raise
   */
  default Mono<Boolean> raiseFence(LockKeys keys, String token, long number) {
    return Mono.just(false);
  }

  /**
   * Makes this store a member of a quorum, where a server that has forgotten locks must not help to
   * grant them again: from now on, each grant of {@link #acquire} says of which {@link Incarnation}
   * the server was in the very step that granted. Called when the quorum is built; sends nothing.
   *
   * @throws IllegalArgumentException if this store cannot tell; by default it cannot
   */
  default void becomeMember() {
    throw new IllegalArgumentException(
        getClass().getName()
            + " cannot be a quorum member because it cannot detect data loss; use RedisLockStore or implement LockStore.becomeMember");
  }

  /**
   * Makes the server count as one that has forgotten nothing, as there was nothing to forget: for a
   * member of a quorum in which no process holds a lock.
   *
   * @return completes when it does; by default {@link StoreFailure} of reason {@code MISUSE}
   */
  default Mono<Void> declareNew() {
    return Mono.error(
        new StoreFailure(
            StoreProblem.Reason.MISUSE,
            false,
            "Cannot declare this store new: it is not a quorum member",
            null));
  }

  /**
   * The holder of a key; of a key that is shared, the one that holds it longest.
   *
   * @param key the key
   * @return the holder, empty when the key is free
   */
  Mono<Holder> inspect(String key);

  /**
   * The holders of a key: one of a key that is held exclusively, all of a key that is shared. By
   * default the one that {@link #inspect} knows.
   *
   * @param key the key
   * @return the holders, the one whose lease ends last first, at most {@value #MOST_HOLDERS}; empty
   *     when the key is free
   */
  default Flux<Holder> holders(String key) {
    return inspect(key).flux();
  }

  /**
   * Lists the locked keys that start with a prefix, in no particular order. Implementations read in
   * batches as the subscriber requests elements, and omit owner tokens, auxiliary keys and values
   * that are recognizable as application data.
   *
   * <p>The listing is not atomic. A key that stays locked throughout is emitted at least once; a
   * key that is locked or released meanwhile may be omitted.
   *
   * @param prefix literal text, not a pattern, and without the store's own key prefix
   * @return the locked keys; by default a {@link StoreFailure} with reason {@code MISUSE}
   * @throws IllegalArgumentException if the prefix is empty and the store has no key prefix that
   *     separates its locks from application data
   */
  default Flux<LockInfo> list(String prefix) {
    return Flux.error(
        new StoreFailure(
            StoreProblem.Reason.MISUSE,
            false,
            getClass().getName()
                + " cannot list locks; use inspect(key) or implement LockStore.list",
            null));
  }

  /**
   * Frees a key whatever its token, and all that share it. A value that is no lock, but data of an
   * application, is left alone and is a {@link StoreFailure} of reason {@code MISUSE}: a list or a
   * hash, or a text that neither has a time to live nor begins with a token.
   *
   * @param key the key
   * @return true if it was held
   */
  Mono<Boolean> forceRelease(String key);

  /**
   * Wakes waiters when it is worth trying again to take the keys. A wake-up may be missed or be
   * false; nothing relies on them. By default there are none.
   *
   * <p>A waiter subscribes once its first attempt was refused, and stays subscribed while it makes
   * further attempts. While there is a subscriber, a store may make acquisitions of the same keys
   * in another way, so that it is notified of what happens to the keys afterwards. As soon as it is
   * able to do so, possibly upon the subscription, it emits once, for what happened before.
   *
   * <p>A wake-up may come in any thread, which must not be blocked. A subscriber that has requested
   * none at that time may miss it.
   *
   * @param keys the keys of the waiter
   * @return the keys, each time one of them may have become free; never completes by itself
   */
  default Flux<LockKeys> wakeUps(LockKeys keys) {
    return Flux.never();
  }

  /**
   * Signals that the store has switched to another primary server, which may lack recently granted
   * locks. The locker then verifies its held locks without waiting for their next refresh.
   *
   * <p>The stream is hot and never fails. Subscribing opens no connection. An element is emitted
   * after the switch, on any thread; subscribers must request unbounded demand and must not block.
   *
   * @return a description of each new primary for logging, such as {@code host:port}, without
   *     credentials; by default never emits
   */
  default Flux<String> primaryChanges() {
    return Flux.never();
  }

  /**
   * Checks the server for settings that make locks unsafe, such as a {@code maxmemory-policy} that
   * evicts keys. Each subscription runs the check again. Settings that the server does not reveal
   * are skipped.
   *
   * @return one message per unsafe setting with its value and the fix, or a {@link StoreFailure} if
   *     the server is unreachable; by default empty
   */
  default Flux<String> warnings() {
    return Flux.empty();
  }

  /**
   * The health of the store, checked anew: for monitoring. By default empty, for stores without
   * such a check.
   *
   * @return the health, after one round trip, or {@link StoreFailure} when the store cannot be
   *     reached
   */
  default Mono<StoreHealth> health() {
    return Mono.empty();
  }

  /**
   * Called when a call got no answer within the command timeout. A store whose connection may have
   * died unnoticed, as it has answered none of the calls under way for that long, gives it up:
   * those calls fail then, and later ones go over a new connection. One slow answer among others is
   * no reason to. Calls that have waited for a connection for that long fail, as unavailable, and
   * are never sent; the connection may take longer to open. By default nothing happens.
   *
   * @param timeout how long the engine lets one call take
   * @return for how much of that time there was no connection, so that calls which had to wait for
   *     it are given this time once more; by default none
   */
  default Duration overdue(Duration timeout) {
    return Duration.ZERO;
  }

  /**
   * Closes connections and other resources of the store; locks are left as they are. Later calls
   * fail. Closing again is harmless.
   *
   * @return completes when everything is closed
   */
  Mono<Void> close();
}
