// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import io.monolock.LockLostException.Reason;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * A fault between a locker and Redis, which lasts until the test ends it.
 *
 * @param reason the reason with which a lock is lost if the fault prevents its refresh
 * @param begin starts the fault and returns a handle that ends it
 */
record Fault(String name, Reason reason, Function<LockerBehindProxy, AutoCloseable> begin) {

  AutoCloseable beginFor(LockerBehindProxy test) {
    return begin.apply(test);
  }

  @Override
  public String toString() {
    return name;
  }

  /** Returns the faults that prevent every extension. */
  static Stream<Fault> all() {
    return Stream.of(
        new Fault(
            "server paused",
            Reason.UNREACHABLE,
            test -> {
              test.server.pause();
              return test.server::resume;
            }),
        new Fault("server busy", Reason.REFUSED, test -> test.server.keepBusy()),
        new Fault(
            "too few replicas",
            Reason.REFUSED,
            test -> {
              test.server.configure("min-replicas-to-write", "1");
              return test.server::restoreSettings;
            }),
        new Fault(
            "server demoted to replica",
            Reason.REFUSED,
            test -> {
              test.server.command("REPLICAOF", "127.0.0.1", "1");
              return () -> test.server.command("REPLICAOF", "NO", "ONE");
            }),
        new Fault(
            "connection cut",
            Reason.UNREACHABLE,
            test -> {
              test.proxy.refuse();
              test.proxy.cut();
              return test.proxy::accept;
            }),
        new Fault(
            "replies lost",
            Reason.UNREACHABLE,
            test -> {
              test.proxy.dropReplies(true);
              return () -> test.proxy.dropReplies(false);
            }),
        new Fault(
            "network black hole",
            Reason.UNREACHABLE,
            test -> {
              test.proxy.blackHole(true);
              return () -> test.proxy.blackHole(false);
            }));
  }
}
