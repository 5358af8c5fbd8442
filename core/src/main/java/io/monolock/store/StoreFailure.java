// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import static java.util.Objects.requireNonNull;

import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The error that a {@link LockStore} signals. The locker converts it to a {@code
 * LockStoreException}, adding the keys and the operation.
 */
public final class StoreFailure extends RuntimeException implements StoreProblem {

  private static final long serialVersionUID = 3086447764420327700L;

  private enum Effect {
    HALF_DONE,
    FRESH_GRANT
  }

  /** The category of the failure. */
  private final Reason reason;

  /** Whether a retry may succeed. */
  private final boolean isTransient;

  /** What is known about the effects of the operation. */
  @SuppressWarnings("serial") // The sets of Set.of are serializable.
  private final Set<Effect> effects;

  /** The node that the call was for, if the store has named it. */
  private final @Nullable String node;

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
    this(reason, isTransient, message, cause, Set.of(), null);
  }

  private StoreFailure(
      Reason reason,
      boolean isTransient,
      String message,
      @Nullable Throwable cause,
      Set<Effect> effects,
      @Nullable String node) {
    super(message, cause);
    this.reason = reason;
    this.isTransient = isTransient;
    this.effects = effects;
    this.node = node;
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
    return new StoreFailure(
        Reason.SERVER_STATE, false, message, cause, Set.of(Effect.HALF_DONE), null);
  }

  /**
   * Returns whether the store {@linkplain #unknownReply could not classify} an error reply.
   *
   * @return {@code true} for a permanent {@code SERVER_STATE} failure that is in doubt
   */
  public boolean isUnknownReply() {
    return reason == Reason.SERVER_STATE && !isTransient && effects.contains(Effect.HALF_DONE);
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
          effects.contains(Effect.HALF_DONE);
    };
  }

  /**
   * Marks the operation as possibly partly applied, for example a script that lacked the permission
   * for its last command.
   *
   * @return a copy with the same reason that is in doubt
   */
  public StoreFailure halfDone() {
    return copy(node, Effect.HALF_DONE);
  }

  /**
   * Marks the failure of an acquisition whose token has newly acquired the keys, but whose grant
   * does not count. The locker then releases the keys even if the caller has supplied the token.
   *
   * @return a copy with the same reason that is in doubt
   */
  public StoreFailure afterFreshGrant() {
    return copy(node, Effect.HALF_DONE, Effect.FRESH_GRANT);
  }

  /**
   * Returns whether the keys of the failed acquisition are known to be newly acquired.
   *
   * @return {@code true} for a failure created by {@link #afterFreshGrant}
   */
  public boolean isAfterFreshGrant() {
    return effects.contains(Effect.FRESH_GRANT);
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
        : new StoreFailure(Reason.UNKNOWN_OUTCOME, true, "" + getMessage(), this, effects, node);
  }

  /**
   * Names the node that the call was for, in a store that spreads its keys over several nodes.
   *
   * @param node a stable name without credentials, such as {@code host:port}
   * @return a copy with that {@link #node}
   */
  public StoreFailure withNode(String node) {
    return copy(requireNonNull(node, "node"));
  }

  private StoreFailure copy(@Nullable String newNode, Effect... added) {
    Set<Effect> all = Set.copyOf(Stream.concat(effects.stream(), Stream.of(added)).toList());
    StoreFailure copy =
        new StoreFailure(reason, isTransient, "" + getMessage(), getCause(), all, newNode);
    Stream.of(getSuppressed()).forEach(copy::addSuppressed);
    return copy;
  }

  /**
   * Identifies the failing node. The locker repeats its ownership checks for each node separately,
   * so that one that stays down does not delay the others.
   *
   * @return the name from {@link #withNode}; otherwise the message, unless the failure is in doubt,
   *     because all timeouts read alike
   */
  public Optional<String> node() {
    return Optional.ofNullable(node != null || isInDoubt() ? node : getMessage());
  }
}
