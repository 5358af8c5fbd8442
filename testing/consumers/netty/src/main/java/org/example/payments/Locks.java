// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.util.concurrent.GlobalEventExecutor;
import java.time.Duration;
import reactor.netty.DisposableServer;
import reactor.netty.http.server.HttpServer;

class Locks {
  final ReactiveLocker locker;

  Locks(String url) {
    RedisLockStore store = RedisLockStore.builder(url).keyPrefix("lock:").build();
    store.warmUp().onErrorComplete().subscribe();
    locker = ReactiveLocker.builder(store).closeTimeout(Duration.ofSeconds(35)).build();
  }

  DisposableServer bind(HttpServer http) {
    DisposableServer server =
        http.channelGroup(new DefaultChannelGroup(GlobalEventExecutor.INSTANCE)).bindNow();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> stop(server)));
    return server;
  }

  private void stop(DisposableServer server) {
    locker.announceShutdown();
    locker.drain().then(locker.close()).block();
    server.disposeNow(Duration.ofSeconds(5));
  }
}
