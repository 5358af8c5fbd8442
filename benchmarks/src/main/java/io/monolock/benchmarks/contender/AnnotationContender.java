// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.contender;

import io.monolock.spring.Locked;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.aop.LockedAutoConfiguration;
import java.util.List;
import java.util.Map;
import org.springframework.aop.support.AopUtils;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.util.Assert;
import reactor.core.publisher.Mono;

/** Calls a {@code @Locked} method with a key expression through its Spring proxy. */
final class AnnotationContender implements Contender {

  static class Orders {
    @Locked(keys = "'order:' + #p0")
    Mono<Void> reactive(String id, Runnable work) {
      return Mono.fromRunnable(work);
    }

    @Locked(keys = "'order:' + #p0")
    void blocking(String id, Runnable work) {
      work.run();
    }
  }

  private final AnnotationConfigApplicationContext context =
      new AnnotationConfigApplicationContext();
  private final Orders orders;

  AnnotationContender(String uri) {
    Map<String, Object> properties =
        Map.of("monolock.redis.url", uri, "monolock.wait-at-most", "10m");
    context
        .getEnvironment()
        .getPropertySources()
        .addFirst(new MapPropertySource("run", properties));
    context.register(Orders.class, MonolockAutoConfiguration.class, LockedAutoConfiguration.class);
    context.refresh();
    orders = context.getBean(Orders.class);
    Assert.state(AopUtils.isAopProxy(orders), "The methods would run without their locks");
  }

  static Contender blocking(String uri) {
    AnnotationContender application = new AnnotationContender(uri);
    return new BlockingContender(application, application.orders::blocking);
  }

  @Override
  public MethodCaller caller(List<String> keys, long owner) {
    String key = MethodCaller.onlyKey(keys);
    return work -> orders.reactive(key, work);
  }

  @Override
  public void close() {
    context.close();
  }
}
