// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.LockOptions;
import io.monolock.store.Mode;
import java.time.Duration;
import reactor.core.publisher.Flux;
import reactor.util.retry.Retry;

/**
 * Random lock options for one call.
 *
 * @param longestPause the longest backoff of the retry spec, in nanoseconds
 */
record CallOptions(LockOptions options, long longestPause) {

  /** The largest {@code holdAtLeast}, as a multiple of a TTL. */
  static final int LONGEST_HOLD = 8;

  /** The options that may differ from their defaults, besides the TTL and the wait times. */
  enum Feature {
    FENCED,
    METADATA,
    SUPPLIED_TOKEN,
    SHARED_TOKEN,
    HOLD_AT_LEAST,
    MAX_HOLD,
    FINISH_ON_CANCEL,
    NO_REFRESH,
    NO_WAIT,
    FEW_RETRIES,
    RETRY_SPEC_THROWS
  }

  static CallOptions draw(Swarm swarm, SeededRandom random) {
    Duration pause = random.pick(swarm.pauses());
    LockOptions options =
        LockOptions.of(random.pick(swarm.ttls()))
            .waitAtMost(random.pick(swarm.waits()))
            .retry(retry(swarm, random, pause));
    for (Feature feature : swarm.features()) {
      if (random.oneIn(3)) {
        options = with(feature, options, swarm, random);
      }
    }
    Mode mode = swarm.modes().size() == 1 ? swarm.modes().get(0) : random.pick(swarm.modes());
    options = in(mode, options, swarm);
    if (swarm.weights() == Weights.MIXED && mode.permits() > 1 && !options.shared()) {
      options = options.weight(random.between(1, mode.permits()));
    }
    return new CallOptions(options, pause.toNanos());
  }

  /** Returns the options in another mode, without fencing if that mode does not support it. */
  static LockOptions in(Mode mode, LockOptions options, Swarm swarm) {
    boolean mayBeFenced =
        (mode.permits() == 1 && (swarm.keys() == 1 || !swarm.capabilities().partitions()))
            || (mode.permits() == Mode.UNLIMITED && swarm.keys() == 1 && swarm.servers() == 1);
    return options
        .permits(mode.permits())
        .weight(1)
        .fair(mode.fair())
        .fenced(options.fenced() && mayBeFenced);
  }

  private static LockOptions with(
      Feature feature, LockOptions options, Swarm swarm, SeededRandom random) {
    return switch (feature) {
      case FENCED -> options.fenced(true);
      case METADATA -> options.metadata("node " + random.below(9));
      case SUPPLIED_TOKEN -> options.token(random.token());
      case SHARED_TOKEN ->
          options.token(("shared-" + random.below(2) + "-".repeat(22)).substring(0, 22));
      case HOLD_AT_LEAST ->
          options.holdAtLeast(
              random.pick(swarm.ttls()).multipliedBy(random.between(1, LONGEST_HOLD)));
      case MAX_HOLD ->
          LockOptions.forScope(options.maxHold(random.pick(swarm.ttls()).multipliedBy(3)));
      case FINISH_ON_CANCEL -> options.finishOnCancel(true);
      case NO_REFRESH -> options.autoRefresh(false);
      case NO_WAIT -> options.waitAtMost(Duration.ZERO);
      case FEW_RETRIES, RETRY_SPEC_THROWS -> options;
    };
  }

  private static Retry retry(Swarm swarm, SeededRandom random, Duration pause) {
    if (swarm.features().contains(Feature.RETRY_SPEC_THROWS) && random.oneIn(8)) {
      return throwing(random);
    }
    long maxRetries =
        swarm.features().contains(Feature.FEW_RETRIES) && random.oneIn(3) ? 3 : 1_000_000;
    return random.oneIn(2)
        ? Retry.fixedDelay(maxRetries, pause)
        : Retry.backoff(maxRetries, Duration.ofMillis(20)).maxBackoff(pause).jitter(0);
  }

  private static Retry throwing(SeededRandom random) {
    return switch (random.below(3)) {
      case 0 ->
          Retry.from(
              failures -> {
                throw new IllegalStateException("a spec that throws");
              });
      case 1 -> Retry.from(failures -> failures.map(any -> Sneaky.rethrow()));
      default -> Retry.from(failures -> Flux.error(new IllegalStateException("a spec that fails")));
    };
  }
}
