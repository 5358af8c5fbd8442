// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.tracing.TraceContext;
import io.lettuce.core.tracing.TraceContextProvider;
import io.lettuce.core.tracing.Tracer;
import io.lettuce.core.tracing.TracerProvider;
import io.lettuce.core.tracing.Tracing;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.connection.PipelinedConnection.Link;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.CommandRecorder;
import io.monolock.test.ReplicaPair;
import java.lang.reflect.Proxy;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Mono;

/** A client with tracing gets a span for each lock call, and none for the store's own commands. */
@Tag("thorough")
class LettuceTracingTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofHours(1)).waitAtMost(LIMIT);

  @RegisterExtension final Lockers lockers = new Lockers();

  private final AtomicInteger spans = new AtomicInteger();
  private ReplicaPair pair;
  private RedisClient client;
  private RedisLockStore store;
  private ReactiveLocker locker;

  @BeforeEach
  void connect() {
    pair = lockers.closing(ReplicaPair.start());
    ClientResources resources = ClientResources.builder().tracing(new SpanCounter()).build();
    lockers.closing(() -> resources.shutdown().get());
    client = lockers.closing(RedisClient.create(resources));
    store = RedisLockStore.create(client, RedisURI.create(pair.primary().uri()));
    locker = lockers.over(store);
    get(store.warmUp().then(locker.withLock("warm", OPTIONS, Mono.empty())));
  }

  @Test
  void pollsAndWaitsStartNoSpans() {
    CommandRecorder recorder = lockers.closing(CommandRecorder.of(pair.primary()));
    int before = spans.get();

    get(locker.acquire("key", OPTIONS));
    await().atMost(LIMIT).until(() -> recorder.commands("INFO").size() >= 2);

    assertThat(recorder.commands("WAIT")).isNotEmpty();
    assertThat(spans.get() - before).isPositive().isEqualTo(recorder.commands("EVALSHA").size());
  }

  @Test
  void grantThatTheReplicaLacksFails() {
    pair.replica().pause();

    assertThatExceptionOfType(LockStoreException.class)
        .isThrownBy(() -> get(locker.tryAcquire("key", OPTIONS)))
        .extracting(LockStoreException::reason)
        .isEqualTo(Reason.NOT_REPLICATED);
  }

  @Test
  void commandFailsWithItsErrorReplyOrItsConnection() {
    var connection = Lockers.awaitConnection(store);

    assertThat(connection.send(redis -> redis.select(-1)))
        .failsWithin(LIMIT)
        .withThrowableOfType(Exception.class)
        .withMessageContaining("out of range");

    pair.primary().pause();
    var unanswered = connection.send(redis -> redis.ping());
    connection.close();
    await().atMost(LIMIT).until(unanswered::isCompletedExceptionally);
    pair.primary().resume();
  }

  @Test
  void decoratedConnectionSendsCommands() {
    StatefulRedisConnection<String, String> target =
        client.connect(RedisURI.create(pair.primary().uri()));
    Class<?>[] types = {StatefulRedisConnection.class};
    @SuppressWarnings("unchecked")
    var decorated =
        (StatefulRedisConnection<String, String>)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                types,
                (proxy, method, arguments) -> method.invoke(target, arguments));
    var link = new Link(null, Runnable::run, () -> false, new CompletableFuture<>());

    assertThat(new PipelinedConnection(decorated, link).send(redis -> redis.ping()))
        .succeedsWithin(LIMIT)
        .isEqualTo("PONG");
  }

  private final class SpanCounter extends Tracer implements Tracing {

    private final Tracing disabled = Tracing.disabled();

    @Override
    public Span nextSpan() {
      spans.incrementAndGet();
      return disabled.getTracerProvider().getTracer().nextSpan();
    }

    @Override
    public Span nextSpan(TraceContext parent) {
      return nextSpan();
    }

    @Override
    public TracerProvider getTracerProvider() {
      return () -> this;
    }

    @Override
    public TraceContextProvider initialTraceContextProvider() {
      return disabled.initialTraceContextProvider();
    }

    @Override
    public boolean isEnabled() {
      return true;
    }

    @Override
    public boolean includeCommandArgsInSpanTags() {
      return false;
    }

    @Override
    public Endpoint createEndpoint(SocketAddress address) {
      return disabled.createEndpoint(address);
    }
  }
}
