// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscriber;
import org.reactivestreams.Subscription;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.FluxSink;
import reactor.core.publisher.Sinks;

/** Bodies that emit from within a call to their own subscriber. */
class ReentrantBodyTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));

  private final VirtualLocker env = new VirtualLocker();
  private final Sinks.Many<Integer> events = Sinks.many().multicast().directBestEffort();
  private final List<Integer> received = new CopyOnWriteArrayList<>();

  /** Subscribes a consumer that emits the next number, up to 4, as an event bus handler might. */
  private void consume(Flux<Integer> elements) {
    elements.subscribe(
        number -> {
          received.add(number);
          if (number < 4) {
            events.tryEmitNext(number + 1);
          }
        });
    env.time.advanceTime();
    assertThat(events.tryEmitNext(0)).isEqualTo(Sinks.EmitResult.OK);
    env.time.advanceTime();
  }

  @Test
  void reentrantElementsArriveInOrderInWithLockMany() {
    consume(env.locker.withLockMany("a", OPTIONS, lock -> events.asFlux()));

    assertThat(received).containsExactly(0, 1, 2, 3, 4);
  }

  @Test
  void reentrantElementsArriveInOrderInWhileHeldMany() {
    Lock lock = env.get(env.locker.acquire("a", OPTIONS));
    consume(lock.whileHeldMany(events.asFlux()));

    assertThat(received).containsExactly(0, 1, 2, 3, 4);
  }

  @Test
  void elementsEmittedWithinRequestArriveInOrder() {
    OneByOneSubscriber consumer = new OneByOneSubscriber();
    env.locker.withLockMany("a", OPTIONS, lock -> emittingWithinRequest()).subscribe(consumer);
    env.time.advanceTime();

    assertThat(received).containsExactly(0, 1, 2, 3, 4);
    assertThat(consumer.isDisposed()).as("completed").isTrue();
  }

  @Test
  void elementsPushedWithinRequestArriveInOrder() {
    OneByOneSubscriber consumer = new OneByOneSubscriber();
    env.locker.withLockMany("a", OPTIONS, lock -> pushing()).subscribe(consumer);
    env.time.advanceTime();

    assertThat(received).containsExactly(0, 1, 2, 3, 4);
    assertThat(consumer.isDisposed()).as("completed").isTrue();
  }

  @Test
  void consumerErrorOnQueuedElementWinsOverBodyCompletion() {
    Error consumerError = new NoClassDefFoundError("own");
    AtomicReference<Subscriber<? super Integer>> body = new AtomicReference<>();
    SignalProbe<Integer> probe =
        env.run(
            env.locker
                .<Integer>withLockMany(
                    "a",
                    OPTIONS,
                    lock ->
                        subscriber -> {
                          body.set(subscriber);
                          subscriber.onNext(0);
                        })
                .map(
                    number -> {
                      if (number == 1) {
                        throw consumerError;
                      }
                      body.get().onNext(1);
                      body.get().onComplete();
                      return number;
                    }));

    assertThat(probe.error).isSameAs(consumerError);
    assertThat(env.isFree("a")).isTrue();
  }

  /** Emits five numbers, each on the thread that requests it. */
  private static Publisher<Integer> emittingWithinRequest() {
    return subscriber ->
        subscriber.onSubscribe(
            new Subscription() {
              private int next;
              private boolean completed;

              @Override
              public void request(long n) {
                for (long i = 0; i < n && next < 5; i++) {
                  subscriber.onNext(next++);
                }
                if (next == 5 && !completed) {
                  completed = true;
                  subscriber.onComplete();
                }
              }

              @Override
              public void cancel() {}
            });
  }

  private static Flux<Integer> pushing() {
    return Flux.push(
        sink -> {
          int[] next = {0};
          sink.onRequest(
              n -> {
                for (long i = 0; i < n && next[0] < 5; i++) {
                  sink.next(next[0]++);
                }
                if (next[0] == 5) {
                  sink.complete();
                }
              });
        },
        FluxSink.OverflowStrategy.IGNORE);
  }

  /** Requests one element at a time. */
  private final class OneByOneSubscriber extends BaseSubscriber<Integer> {

    @Override
    protected void hookOnSubscribe(Subscription subscription) {
      request(1);
    }

    @Override
    protected void hookOnNext(Integer number) {
      received.add(number);
      request(1);
    }
  }
}
