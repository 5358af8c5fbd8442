// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import java.util.function.Supplier;
import reactor.core.publisher.Mono;

/**
 * The result of transferring keys from one owner token to another.
 *
 * @param released whether the previous token owned all keys and released them
 * @param grant the result of the acquisition for the next token
 */
public record Transfer(boolean released, Grant grant) {

  /** A release, then an acquisition; in doubt if only the release took effect. */
  static Mono<Transfer> inSteps(Mono<Boolean> release, Supplier<Mono<Grant>> acquisition) {
    return release.flatMap(
        released ->
            acquisition
                .get()
                .map(grant -> new Transfer(released, grant))
                .onErrorMap(
                    StoreFailure.class,
                    failure -> released ? failure.inDoubt() : failure.afterRefusedRelease()));
  }
}
