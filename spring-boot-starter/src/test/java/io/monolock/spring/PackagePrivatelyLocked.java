// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import reactor.core.publisher.Mono;

/** A base class with a package-private locked method, for subclasses in other packages. */
public abstract class PackagePrivatelyLocked {

  @Locked(key = "a")
  Mono<String> work() {
    return Mono.empty();
  }
}
