// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Timing.EXPIRING_LEASE;

import io.monolock.test.RedisServer;
import java.util.function.Supplier;

/** A way in which Redis is unavailable without losing data. */
enum Outage {
  RESTART {
    @Override
    void begin(RedisServer redis) {
      redis.kill();
      Clients.awaitDisconnection(redis.port());
    }

    @Override
    void end(RedisServer redis) {
      redis.restart();
    }
  },
  STALL {
    @Override
    void begin(RedisServer redis) {
      redis.pause();
    }

    @Override
    void end(RedisServer redis) {
      redis.resume();
    }
  };

  abstract void begin(RedisServer redis);

  abstract void end(RedisServer redis);

  /** Makes Redis unavailable for longer than {@link Timing#EXPIRING_LEASE}. */
  void occur(Deployment deployment) throws InterruptedException {
    begin(deployment.redis());
    Timing.outlast(EXPIRING_LEASE);
    end(deployment.redis());
  }

  /** Starts a call at the beginning of such an outage, and returns its result afterwards. */
  String during(Deployment deployment, Supplier<Worker.Call> start) throws Exception {
    begin(deployment.redis());
    Worker.Call call = start.get();
    Timing.outlast(EXPIRING_LEASE);
    end(deployment.redis());
    return call.result();
  }
}
