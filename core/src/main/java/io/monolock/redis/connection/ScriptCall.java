// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.RedisException;
import io.lettuce.core.RedisNoScriptException;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.api.reactive.RedisScriptingReactiveCommands;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.ScriptRequest;
import io.monolock.store.StoreFailure;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicIntegerFieldUpdater;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscription;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Operators;
import reactor.util.context.Context;

/**
 * One run of a script on the server that has its keys. It is sent when its reply is requested, and
 * takes effect even if the subscriber cancels afterwards.
 *
 * @param <T> the decoded reply
 */
public final class ScriptCall<T> extends Mono<T> {

  private final Route route;
  private final ScriptRequest request;
  private final BiFunction<Object, PipelinedConnection, ? extends @Nullable T> meaning;

  /**
   * @param meaning decodes a reply, given the connection on which it arrived; returns null for an
   *     empty result
   */
  public ScriptCall(
      Route route,
      ScriptRequest request,
      BiFunction<Object, PipelinedConnection, ? extends @Nullable T> meaning) {
    this.route = route;
    this.request = request;
    this.meaning = meaning;
  }

  /**
   * Creates the Lettuce command for a request.
   *
   * @param byText whether to use {@code EVAL}, which also caches the script, or {@code EVALSHA}
   */
  private static Publisher<Object> command(
      RedisScriptingReactiveCommands<String, String> redis, ScriptRequest request, boolean byText) {
    ScriptOutputType type =
        switch (request.type()) {
          case INTEGER -> ScriptOutputType.INTEGER;
          case LIST -> ScriptOutputType.MULTI;
        };
    return byText
        ? redis.eval(request.script().text(), type, request.keys(), request.args())
        : redis.evalsha(request.script().hash(), type, request.keys(), request.args());
  }

  @Override
  public void subscribe(CoreSubscriber<? super T> subscriber) {
    subscriber.onSubscribe(new Exchange<>(this, subscriber));
  }

  /** The call of one subscriber: {@code EVALSHA}, then {@code EVAL} if the script is not cached. */
  private static final class Exchange<T> implements Subscription, CoreSubscriber<Object> {

    private static final int NEW = 0;
    private static final int UNDER_WAY = 1;
    private static final int OVER = 2;

    @SuppressWarnings("rawtypes")
    private static final AtomicIntegerFieldUpdater<Exchange> STATE =
        AtomicIntegerFieldUpdater.newUpdater(Exchange.class, "state");

    private final ScriptCall<T> call;
    private final CoreSubscriber<? super T> subscriber;
    private volatile int state = NEW;
    private Route route;
    private @Nullable PipelinedConnection connection;

    /** The command whose reply has not arrived yet. */
    private volatile @Nullable Publisher<Object> pending;

    private boolean byText;
    private boolean hasAnswer;
    private boolean resent;
    private long since;

    Exchange(ScriptCall<T> call, CoreSubscriber<? super T> subscriber) {
      this.call = call;
      this.route = call.route;
      this.subscriber = subscriber;
    }

    @Override
    public void request(long n) {
      if (Operators.validate(n) && STATE.compareAndSet(this, NEW, UNDER_WAY)) {
        begin(route);
      }
    }

    private void begin(Route route) {
      this.route = route;
      PipelinedConnection connection = route.usable();
      if (connection != null) {
        send(connection, false);
      } else {
        since = since == 0 ? System.nanoTime() : since;
        route.open(since, this::opened);
      }
    }

    @Override
    public void cancel() {
      state = OVER;
    }

    private void opened(@Nullable PipelinedConnection connection, @Nullable Throwable e) {
      if (e != null) {
        // A StoreFailure means that the caller has timed out or that the store is closed.
        Route other = e instanceof StoreFailure ? null : route.afterOpening(e);
        if (other != null) {
          begin(other);
        } else {
          fail(ErrorMapping.ofConnecting(e));
        }
      } else if (connection != null && state == UNDER_WAY) {
        send(connection, false);
      }
    }

    private void send(PipelinedConnection connection, boolean byText) {
      this.connection = connection;
      this.byText = byText;
      route.precede(connection);
      Publisher<Object> command = command(connection.commands, call.request, byText);
      pending = command;
      connection.ask(command, this);
      // The reply may already have arrived and closed the connection; then it decides the outcome.
      if (!connection.lettuce.isOpen() && command.equals(pending)) {
        // Lettuce may have accepted the command just after it failed all others.
        fail(ErrorMapping.ofCall(new RedisException("Connection closed")));
      }
    }

    @Override
    public Context currentContext() {
      return subscriber.currentContext();
    }

    @Override
    public void onSubscribe(Subscription subscription) {
      subscription.request(Long.MAX_VALUE);
    }

    @Override
    public void onNext(Object answer) {
      pending = null;
      hasAnswer = true;
      PipelinedConnection connection =
          Objects.requireNonNull(this.connection, "a reply implies a connection");
      boolean late = connection.isClosed();
      connection.answered();
      if (late) {
        // The reply may come from a former primary.
        fail(ErrorMapping.ofCall(new RedisException("Connection closed")));
        return;
      }
      if (STATE.getAndSet(this, OVER) == UNDER_WAY) {
        T result;
        try {
          result = call.meaning.apply(answer, connection);
        } catch (RuntimeException e) {
          subscriber.onError(ErrorMapping.ofStrangeAnswer(e));
          return;
        }
        if (result != null) {
          subscriber.onNext(result);
        }
        subscriber.onComplete();
      }
    }

    @Override
    public void onError(Throwable e) {
      pending = null;
      PipelinedConnection connection =
          Objects.requireNonNull(this.connection, "a failed command implies a connection");
      connection.failed(e);
      connection.requiredCommandFailed(e);
      if (!byText && e instanceof RedisNoScriptException) {
        // Sent first, so that a retired connection does not close in between.
        send(connection, true);
        connection.answered();
        return;
      }
      connection.answered();
      if (!resent && state == UNDER_WAY && connection.mayResendAfter(e)) {
        resent = true;
        begin(route);
        return;
      }
      Route other = route.after(connection, e);
      if (other != null) {
        begin(other);
      } else {
        fail(ErrorMapping.ofScript(e, call.request.keys(), call.request.args()));
      }
    }

    @Override
    public void onComplete() {
      if (!hasAnswer) {
        onError(new NoSuchElementException());
      }
    }

    private void fail(StoreFailure failure) {
      if (STATE.getAndSet(this, OVER) == UNDER_WAY) {
        subscriber.onError(failure);
      }
    }
  }
}
