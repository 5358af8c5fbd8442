// SPDX-License-Identifier: Apache-2.0
package org.example.billing;

import io.monolock.ReactiveLocker;
import java.util.stream.Collectors;
import org.springframework.core.io.ClassPathResource;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Reports which threads find a resource of the application, one thread per line. */
@RestController
class ResourceCheck {

  private static final String RESOURCE = "receipt.txt";

  private final ReactiveLocker locker;

  ResourceCheck(ReactiveLocker locker) {
    this.locker = locker;
  }

  /** Looks the resource up on Reactor's threads, with and without a lock. */
  @GetMapping("/resource/lookups")
  Mono<String> lookups() {
    Mono<String> lookup =
        Mono.fromSupplier(
            () -> line(Thread.currentThread(), new ClassPathResource(RESOURCE).exists()));
    Mono<String> elastic = lookup.subscribeOn(Schedulers.boundedElastic());
    return Flux.just(
            lookup,
            lookup.subscribeOn(Schedulers.parallel()),
            locker.withLock("lookup", lookup),
            locker.withLock("lookup", elastic),
            elastic)
        .concatMap(each -> each.repeat(2L * Schedulers.DEFAULT_POOL_SIZE))
        .distinct()
        .collect(Collectors.joining("\n"));
  }

  /** Asks the loader of every thread, because each passes it on to the threads that it starts. */
  @GetMapping("/resource/threads")
  String threads() {
    return Thread.getAllStackTraces().keySet().stream()
        .map(
            thread -> {
              ClassLoader loader = thread.getContextClassLoader();
              return line(thread, loader != null && loader.getResource(RESOURCE) != null);
            })
        .collect(Collectors.joining("\n"));
  }

  private static String line(Thread thread, boolean found) {
    return thread.getName() + (found ? " found" : " missing");
  }
}
