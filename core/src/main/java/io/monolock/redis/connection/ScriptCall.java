// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.RedisException;
import io.lettuce.core.RedisNoScriptException;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.api.reactive.RedisScriptingReactiveCommands;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.LuaScript;
import io.monolock.redis.support.ScriptRequest;
import io.monolock.store.StoreFailure;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicIntegerFieldUpdater;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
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
  private final Resends resends;
  private final ScriptRequest request;
  private final @Nullable Predicate<Object> isGrant;
  private final BiFunction<Object, @Nullable StoreFailure, T> decoder;

  /** Creates a call that grants no lock. */
  public ScriptCall(
      Route route, Resends resends, ScriptRequest request, Function<Object, T> decoder) {
    this(route, resends, request, null, (reply, unconfirmed) -> decoder.apply(reply));
  }

  /**
   * Creates a call that may grant a lock, and then ends once its {@link Confirmations} have
   * decided.
   *
   * @param isGrant whether a reply contains a grant
   * @param decoder decodes a reply, given the reason why its grant does not count, if there is one
   */
  public ScriptCall(
      Route route,
      Resends resends,
      ScriptRequest request,
      @Nullable Predicate<Object> isGrant,
      BiFunction<Object, @Nullable StoreFailure, T> decoder) {
    this.route = route;
    this.resends = resends;
    this.request = request;
    this.isGrant = isGrant;
    this.decoder = decoder;
  }

  /**
   * Creates the Lettuce command for a request.
   *
   * @param useEval whether to use {@code EVAL}, which also caches the script, or {@code EVALSHA}
   */
  private static Publisher<Object> command(
      RedisScriptingReactiveCommands<String, String> redis,
      ScriptRequest request,
      boolean useEval) {
    ScriptOutputType type =
        switch (request.type()) {
          case INTEGER -> ScriptOutputType.INTEGER;
          case LIST -> ScriptOutputType.MULTI;
        };
    return useEval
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
    private static final int IN_FLIGHT = 1;
    private static final int DONE = 2;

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

    private boolean useEval;
    private boolean hasReply;
    private boolean resent;

    /** When the call started. The locker does not count the wait for its first connection. */
    private long since;

    /** Why the server did not run the call, once it is being sent again. */
    private @Nullable Throwable rejection;

    Exchange(ScriptCall<T> call, CoreSubscriber<? super T> subscriber) {
      this.call = call;
      this.route = call.route;
      this.subscriber = subscriber;
    }

    @Override
    public void request(long n) {
      if (Operators.validate(n) && STATE.compareAndSet(this, NEW, IN_FLIGHT)) {
        since = System.nanoTime();
        start(route);
      }
    }

    private void start(Route route) {
      this.route = route;
      PipelinedConnection connection = route.usable();
      if (connection != null) {
        send(connection, false);
      } else {
        route.open(since, this::onConnectResult);
      }
    }

    @Override
    public void cancel() {
      state = DONE;
    }

    private void onConnectResult(@Nullable PipelinedConnection connection, @Nullable Throwable e) {
      if (e instanceof RoutingFailure routing) {
        fail(routing.failure());
      } else if (e != null) {
        // A StoreFailure means that the caller has timed out or that the store is closed.
        Route other = e instanceof StoreFailure ? null : route.afterConnectFailure(e);
        if (other != null) {
          start(other);
        } else {
          StoreFailure failure = ErrorMapping.ofConnecting(e);
          StoreFailure described = route.describe(failure);
          end(
              ErrorMapping.isShutdown(failure)
                  ? described.logged()
                  : route.connectRequest().mark(described));
        }
      } else if (connection != null && state == IN_FLIGHT) {
        send(connection, false);
      }
    }

    private void send(PipelinedConnection connection, boolean isUncached) {
      LuaScript script = call.request.script();
      if (rejection == null) {
        since = connection.readyAt() - since > 0 ? connection.readyAt() : since;
      } else if (call.resends.hasTimedOut(since)) {
        if (isUncached) {
          call.resends.onLeftUncached(connection, script);
        }
        fail(ErrorMapping.notResent(rejection));
        return;
      }
      Confirmations confirmations = call.isGrant == null ? null : connection.confirmations();
      StoreFailure refusal = confirmations == null ? null : confirmations.refusal();
      if (refusal != null) {
        // No redirection would show that the keys have moved to another node.
        Route unused = route.afterCallFailure(connection, refusal);
        fail(refusal);
        return;
      }
      this.connection = connection;
      this.useEval = isUncached || call.resends.takeUncached(connection, script);
      Publisher<Object> command;
      try {
        route.sendPrecedingCommands(connection);
        command = command(connection.commands, call.request, useEval);
        pending = command;
        connection.sendReactive(command, this, call.isGrant != null);
      } catch (LinkageError e) {
        connection.close();
        fail(ErrorMapping.ofCall(e));
        return;
      }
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
    public void onNext(Object reply) {
      pending = null;
      hasReply = true;
      PipelinedConnection connection =
          Objects.requireNonNull(this.connection, "a reply implies a connection");
      boolean late = connection.isClosed();
      connection.onCallCompleted();
      if (late) {
        // The reply may come from a former primary.
        fail(ErrorMapping.ofCall(new RedisException("Connection closed")));
        return;
      }
      Confirmations confirmations = connection.confirmations();
      if (confirmations == null || call.isGrant == null) {
        emit(reply, null);
        return;
      }
      confirmations.onAttemptAnswered();
      if (call.isGrant.test(reply)) {
        confirmations.confirm(unconfirmed -> emit(reply, unconfirmed));
      } else {
        emit(reply, null);
      }
    }

    private void emit(Object reply, @Nullable StoreFailure unconfirmed) {
      if (STATE.getAndSet(this, DONE) != IN_FLIGHT) {
        return;
      }
      T result;
      try {
        result =
            call.decoder.apply(reply, unconfirmed == null ? null : route.describe(unconfirmed));
      } catch (RuntimeException e) {
        subscriber.onError(e instanceof StoreFailure ? e : ErrorMapping.ofUnexpectedReply(e));
        return;
      }
      subscriber.onNext(result);
      subscriber.onComplete();
    }

    @Override
    public void onError(Throwable e) {
      pending = null;
      rejection = e;
      PipelinedConnection connection =
          Objects.requireNonNull(this.connection, "a failed command implies a connection");
      connection.onCallFailed(e);
      connection.onRequiredCommandFailed(e);
      if (!useEval && e instanceof RedisNoScriptException) {
        Confirmations confirmations = connection.confirmations();
        if (confirmations != null && call.isGrant != null) {
          confirmations.onAttemptAnswered();
        }
        // Sent first, so that a retired connection does not close in between.
        send(connection, true);
        connection.onCallCompleted();
        return;
      }
      connection.onCallCompleted();
      if (!resent && state == IN_FLIGHT && connection.mayResendAfter(e)) {
        resent = true;
        start(route);
        return;
      }
      Route other = route.afterCallFailure(connection, e);
      if (other != null) {
        start(other);
      } else {
        fail(ErrorMapping.ofScript(e, call.request.keys(), call.request.args()));
      }
    }

    @Override
    public void onComplete() {
      if (!hasReply) {
        onError(new NoSuchElementException());
      }
    }

    private void fail(StoreFailure failure) {
      StoreFailure described = route.describe(failure);
      // The shutdown of the client has a warning of its own.
      end(connection != null && connection.isClosedExternally() ? described.logged() : described);
    }

    private void end(StoreFailure failure) {
      if (STATE.getAndSet(this, DONE) == IN_FLIGHT) {
        subscriber.onError(failure);
      }
    }
  }
}
