// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The error that a {@link LockStore} signals. The locker converts it to a {@code
 * LockStoreException}, adding the keys and the operation.
 */
public final class StoreFailure extends RuntimeException implements StoreProblem {

  private static final long serialVersionUID = 3086447764420327700L;

  private enum Trait {
    HALF_DONE,
    FRESH_GRANT,
    LOGGED,
    CONNECTING,
    SPARES_WAITERS
  }

  /** The category of the failure. */
  private final Reason reason;

  /** Whether a retry may succeed. */
  private final boolean isTransient;

  /** What else is known about the call. */
  @SuppressWarnings("serial") // The sets of Set.of are serializable.
  private final Set<Trait> traits;

  /**
   * Creates a failure.
   *
   * @param reason the category of the failure
   * @param isTransient whether the same call may succeed later
   * @param message the problem and its fix, without tokens or passwords
   * @param cause the driver's exception, or null
   */
  public StoreFailure(
      Reason reason, boolean isTransient, String message, @Nullable Throwable cause) {
    this(reason, isTransient, message, cause, Set.of());
  }

  private StoreFailure(
      Reason reason,
      boolean isTransient,
      String message,
      @Nullable Throwable cause,
      Set<Trait> traits) {
    super(message, cause);
    this.reason = reason;
    this.isTransient = isTransient;
    this.traits = traits;
  }

  /**
   * Creates the failure for an error reply that the store cannot classify. Callers see it as
   * permanent. The locker first repeats an attempt or a release a few times, because a managed
   * service may use such a reply for a fault that passes.
   *
   * @param message the reply, without tokens or passwords
   * @param cause the driver's exception, or null
   * @return a failure for which {@link #isUnknownReply} is true
   */
  public static StoreFailure unknownReply(String message, @Nullable Throwable cause) {
    return new StoreFailure(Reason.SERVER_STATE, false, message, cause, Set.of(Trait.HALF_DONE));
  }

  /**
   * Returns whether the store {@linkplain #unknownReply could not classify} an error reply.
   *
   * @return {@code true} for a permanent {@code SERVER_STATE} failure that is in doubt
   */
  public boolean isUnknownReply() {
    return reason == Reason.SERVER_STATE && !isTransient && traits.contains(Trait.HALF_DONE);
  }

  /**
   * Returns the category of the failure.
   *
   * @return the reason
   */
  @Override
  public Reason reason() {
    return reason;
  }

  /**
   * Returns whether the same call may succeed later.
   *
   * @return {@code true} if the call can be retried
   */
  @Override
  public boolean isTransient() {
    return isTransient;
  }

  /**
   * Returns whether the operation may have taken effect despite the failure. The locker releases
   * the keys of such an acquisition.
   *
   * @return {@code true} for {@code TIMEOUT}, {@code UNKNOWN_OUTCOME}, {@code NOT_REPLICATED} and
   *     failures created by {@link #halfDone} or {@link #unknownReply}
   */
  public boolean isInDoubt() {
    return switch (reason) {
      case TIMEOUT, UNKNOWN_OUTCOME, NOT_REPLICATED -> true;
      case UNAVAILABLE, SERVER_STATE, NOT_DURABLE, PERMISSION, MISUSE ->
          traits.contains(Trait.HALF_DONE);
    };
  }

  /**
   * Marks the operation as possibly partly applied, for example a script that lacked the permission
   * for its last command.
   *
   * @return a copy with the same reason that is in doubt
   */
  public StoreFailure halfDone() {
    return copy(Trait.HALF_DONE);
  }

  /**
   * Marks the failure of an acquisition whose token has newly acquired the keys, but whose grant
   * does not count. The locker then releases the keys even if the caller has supplied the token.
   *
   * @return a copy with the same reason that is in doubt
   */
  public StoreFailure afterFreshGrant() {
    return copy(Trait.HALF_DONE, Trait.FRESH_GRANT);
  }

  /**
   * Returns whether the keys of the failed acquisition are known to be newly acquired.
   *
   * @return {@code true} for a failure created by {@link #afterFreshGrant}
   */
  public boolean isAfterFreshGrant() {
    return traits.contains(Trait.FRESH_GRANT);
  }

  /**
   * Converts the failure of one step into the failure of a multi-step operation whose other steps
   * may have taken effect.
   *
   * @return this failure if it is permanent or already in doubt, and a copy that is in doubt if it
   *     {@linkplain Reason#withholdsGrants withholds grants}; otherwise an {@code UNKNOWN_OUTCOME}
   *     failure caused by it
   */
  public StoreFailure inDoubt() {
    if (isInDoubt() || !isTransient) {
      return this;
    }
    return reason.withholdsGrants()
        ? halfDone()
        : new StoreFailure(Reason.UNKNOWN_OUTCOME, true, "" + getMessage(), this, traits);
  }

  /**
   * Marks a failure whose cause the store logs itself, so that the locker does not repeat it.
   *
   * @return a copy for which {@link #isLogged} is true
   */
  public StoreFailure logged() {
    return copy(Trait.LOGGED);
  }

  /**
   * Returns whether the store logs the cause.
   *
   * @return {@code true} for a failure created by {@link #logged}
   */
  public boolean isLogged() {
    return traits.contains(Trait.LOGGED);
  }

  /**
   * Marks the failure of a call that has waited in vain for a connection which is still being
   * opened. A cold start can be slow, so the locker does not take that for an outage at once.
   *
   * @return a copy for which {@link #isConnecting} is true
   */
  public StoreFailure whileConnecting() {
    return copy(Trait.CONNECTING);
  }

  /**
   * Returns whether the store is still connecting.
   *
   * @return {@code true} for a failure created by {@link #whileConnecting}
   */
  public boolean isConnecting() {
    return traits.contains(Trait.CONNECTING);
  }

  /**
   * Marks a rejection from which waiters may be exempt, such as that of a full server. A grant to a
   * waiter then does not show that the store has recovered.
   *
   * @return a copy for which {@link #sparesWaiters} is true
   */
  public StoreFailure sparingWaiters() {
    return copy(Trait.SPARES_WAITERS);
  }

  /**
   * Returns whether the store may still serve waiters.
   *
   * @return {@code true} for a failure created by {@link #sparingWaiters}
   */
  public boolean sparesWaiters() {
    return traits.contains(Trait.SPARES_WAITERS);
  }

  /**
   * Adds a detail to the message, such as the name of the server.
   *
   * @param detail text that follows a semicolon
   * @return a copy with the longer message
   */
  public StoreFailure withDetail(String detail) {
    return copy(getMessage() + "; " + detail);
  }

  private StoreFailure copy(Trait... added) {
    return copy("" + getMessage(), added);
  }

  private StoreFailure copy(String message, Trait... added) {
    Set<Trait> all = Set.copyOf(Stream.concat(traits.stream(), Stream.of(added)).toList());
    StoreFailure copy = new StoreFailure(reason, isTransient, message, getCause(), all);
    Stream.of(getSuppressed()).forEach(copy::addSuppressed);
    return copy;
  }
}
