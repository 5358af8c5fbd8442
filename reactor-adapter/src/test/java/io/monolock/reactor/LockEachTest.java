// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static io.monolock.reactor.LockOperators.lockEach;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.test.DroppedSignals;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.test.publisher.TestPublisher;

/** The elements are words such as {@code a1}: the letter is the key. */
@ExtendWith(DroppedSignals.class)
class LockEachTest {

  private static final Duration TTL = Duration.ofSeconds(9);
  private static final LockOptions OPTIONS = LockOptions.of(TTL);
  private static final Duration SECOND = Duration.ofSeconds(1);

  private final VirtualTimeFixture env = new VirtualTimeFixture();
  private final List<String> started = new ArrayList<>();

  private static String key(String word) {
    return word.substring(0, 1);
  }

  private Mono<String> slow(String word) {
    started.add(word);
    return Mono.delay(SECOND, env.time).thenReturn(word);
  }

  private Flux<String> lockEachWord(Flux<String> words, int concurrency) {
    return words.transform(
        lockEach(env.locker, LockEachTest::key, OPTIONS, this::slow, concurrency));
  }

  @Test
  void lambdaTypesAreInferred() {
    Flux<Integer> lengths =
        Flux.just("a1", "b22")
            .transform(
                lockEach(env.locker, word -> key(word), TTL, word -> Mono.just(word.length()), 4));

    assertThat(env.run(lengths).values).containsExactlyInAnyOrder(2, 3);
  }

  @Test
  void nullWorkOrKeyIsNamedInError() {
    Flux<String> word = Flux.just("a1");
    Flux<String> withoutWork =
        word.transform(lockEach(env.locker, LockEachTest::key, TTL, any -> null, 4));
    Flux<String> withoutKey = word.transform(lockEach(env.locker, any -> null, TTL, this::slow, 4));

    assertThat(env.run(withoutWork).error).hasMessageContaining("the work for an element");
    assertThat(env.run(withoutKey).error).hasMessageContaining("key");
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void differentKeysAreProcessedConcurrently() {
    SignalProbe<String> probe = env.run(lockEachWord(Flux.just("a1", "b1", "c1"), 8));

    assertThat(started).containsExactly("a1", "b1", "c1");
    assertThat(env.isFree("c")).isFalse();
    env.advanceTime(SECOND);

    assertThat(probe.values).containsExactlyInAnyOrder("a1", "b1", "c1");
    assertThat(probe.end).isNotNull();
    assertThat(env.isFree("c")).isTrue();
  }

  @Test
  void sameKeyIsProcessedSequentially() {
    SignalProbe<String> probe = env.run(lockEachWord(Flux.just("a1", "a2", "b1", "a3"), 8));

    assertThat(started).containsExactly("a1", "b1");
    env.advanceTime(SECOND);
    assertThat(started).containsExactly("a1", "b1", "a2");
    env.advanceTime(Duration.ofSeconds(2));

    assertThat(started).containsExactly("a1", "b1", "a2", "a3");
    assertThat(probe.values).containsExactlyInAnyOrder("a1", "b1", "a2", "a3");
  }

  @Test
  void queuedElementsSendNoCommandUntilPredecessorEnds() {
    env.run(lockEachWord(Flux.just("a1", "a2", "a3"), 8));

    assertThat(env.store.calls).containsExactly("acquire [a]");
    env.advanceTime(SECOND);

    assertThat(env.store.calls).containsExactly("acquire [a]", "release [a]", "acquire [a]");
  }

  @Test
  void activeElementsDoNotExceedConcurrency() {
    env.run(lockEachWord(Flux.just("a1", "b1", "c1", "d1", "e1"), 2));

    assertThat(started).containsExactly("a1", "b1");
    env.advanceTime(SECOND);
    assertThat(started).containsExactly("a1", "b1", "c1", "d1");
    env.advanceTime(SECOND);

    assertThat(started).hasSize(5);
  }

  @Test
  void busyKeyDoesNotBlockOtherKeys() {
    env.run(lockEachWord(Flux.just("a1", "a2", "a3", "a4", "b1"), 2));

    assertThat(started).containsExactly("a1", "b1");
  }

  @Test
  void resultsOfOneKeyStayInOrderUnderBackpressure() {
    Flux<String> results =
        Flux.just("a1", "b1", "a2", "b2")
            .transform(
                lockEach(
                    env.locker,
                    LockEachTest::key,
                    OPTIONS,
                    word -> Flux.just(word + "x", word + "y", word + "z"),
                    8));
    SignalProbe<String> probe = env.run(results, 0);

    for (int i = 0; i < 12; i++) {
      probe.request(1);
      env.time.advanceTime();
    }

    assertThat(probe.values.stream().filter(word -> word.startsWith("a")))
        .containsExactly("a1x", "a1y", "a1z", "a2x", "a2y", "a2z");
    assertThat(probe.values).hasSize(12);
    assertThat(probe.end).isNotNull();
  }

  @Test
  void completionNeedsNoExtraDemand() {
    SignalProbe<String> probe = env.run(lockEachWord(Flux.just("a1", "a2"), 8), 2);

    env.advanceTime(Duration.ofSeconds(2));

    assertThat(probe.values).containsExactly("a1", "a2");
    assertThat(probe.end).isNotNull();
  }

  @Test
  void prefetchIsLimitedToConcurrencyPlusBuffer() {
    AtomicLong requested = new AtomicLong();
    Flux<String> many = Flux.range(0, 1_000).map(i -> "a" + i).doOnRequest(requested::addAndGet);

    env.run(lockEachWord(many, 3), 0);
    assertThat(requested).hasValue(3 + 32);
    env.advanceTime(SECOND);

    assertThat(requested).hasValue(3 + 32); // the first result has not been emitted yet
  }

  @Test
  void oneElementIsRequestedPerFinishedElement() {
    AtomicLong requested = new AtomicLong();
    Flux<String> many = Flux.range(0, 1_000).map(i -> "a" + i).doOnRequest(requested::addAndGet);

    env.run(lockEachWord(many, 100));
    assertThat(requested).hasValue(100 + 100);
    env.advanceTime(Duration.ofSeconds(2));

    assertThat(requested).hasValue(100 + 100 + 2);
  }

  @Test
  void workIsRequestedOnlyAsResultsAreEmitted() {
    AtomicLong requested = new AtomicLong();
    Publisher<Integer> work = Flux.range(0, 1_000).doOnRequest(requested::addAndGet);
    Flux<Integer> results =
        Flux.just("a1").transform(lockEach(env.locker, LockEachTest::key, OPTIONS, any -> work, 8));

    SignalProbe<Integer> probe = env.run(results, 0);
    assertThat(requested).hasValue(32);
    probe.request(5);
    env.time.advanceTime();

    assertThat(requested).hasValue(32 + 5);
    assertThat(probe.values).hasSize(5);
  }

  @Test
  void emptySourceCompletes() {
    assertThat(env.run(lockEachWord(Flux.empty(), 1)).end).isNotNull();
  }

  @Test
  void emptyWorkLetsNextElementOfKeyStart() {
    Flux<String> results =
        Flux.just("a1", "a2")
            .transform(
                lockEach(
                    env.locker, LockEachTest::key, OPTIONS, word -> slow(word).then(none()), 8));
    SignalProbe<String> probe = env.run(results);

    env.advanceTime(Duration.ofSeconds(2));

    assertThat(started).containsExactly("a1", "a2");
    assertThat(probe.end).isNotNull();
  }

  private static Mono<String> none() {
    return Mono.empty();
  }

  @Test
  void workErrorTerminatesAndReleasesAllLocks() {
    Exception failure = new Exception("own");
    TestPublisher<String> words = TestPublisher.create();
    Flux<String> results =
        words
            .flux()
            .transform(
                lockEach(
                    env.locker,
                    LockEachTest::key,
                    OPTIONS,
                    word -> word.equals("b1") ? slow(word).then(Mono.error(failure)) : Mono.never(),
                    8));
    SignalProbe<String> probe = env.run(results);
    words.next("a1", "a2", "b1");
    env.time.advanceTime();

    env.advanceTime(SECOND);

    assertThat(probe.error).isSameAs(failure);
    words.assertCancelled();
    assertThat(env.isFree("a")).isTrue();
    assertThat(env.isFree("b")).isTrue();
    assertThat(env.store.calls("acquire")).containsExactly("acquire [a]", "acquire [b]");
  }

  @Test
  void sourceErrorTerminatesAndReleasesAllLocks() {
    Exception failure = new Exception("own");
    TestPublisher<String> words = TestPublisher.create();
    SignalProbe<String> probe = env.run(lockEachWord(words.flux(), 8));
    words.next("a1");
    env.time.advanceTime();

    words.error(failure);
    env.time.advanceTime();

    assertThat(probe.error).isSameAs(failure);
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void acquisitionFailureTerminatesAndReleasesAllLocks() {
    env.run(env.otherLocker().acquire("b", OPTIONS));
    Flux<String> results =
        Flux.just("a1", "b1")
            .transform(
                lockEach(
                    env.locker,
                    LockEachTest::key,
                    OPTIONS.waitAtMost(Duration.ZERO),
                    any -> Mono.<String>never(),
                    8));

    SignalProbe<String> probe = env.run(results);

    assertThat(probe.error(LockNotAcquiredException.class).keys()).containsExactly("b");
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void lockLossTerminatesWithError() {
    Flux<String> results =
        Flux.just("a1")
            .transform(
                lockEach(
                    env.locker,
                    LockEachTest::key,
                    OPTIONS.autoRefresh(false),
                    any -> Mono.<String>never(),
                    8));
    SignalProbe<String> probe = env.run(results);

    env.advanceTime(TTL);

    probe.error(LockLostException.class);
  }

  /** A decorator that starts a failed scope over. */
  private ReactiveLocker retryingLocker() {
    InvocationHandler retries =
        (proxy, method, arguments) -> {
          Object result = method.invoke(env.locker, arguments);
          return result instanceof Flux<?> scope ? scope.retry(1) : result;
        };
    return (ReactiveLocker)
        Proxy.newProxyInstance(
            getClass().getClassLoader(), new Class<?>[] {ReactiveLocker.class}, retries);
  }

  @Test
  void workThatIsSubscribedAgainReceivesItsElementAgain() {
    Function<String, Mono<String>> failsOnce =
        word -> slow(word).filter(any -> started.size() > 1).single();

    SignalProbe<String> probe =
        env.run(
            Flux.just("a1", "a2")
                .transform(lockEach(retryingLocker(), LockEachTest::key, OPTIONS, failsOnce, 8)));
    env.advanceTime(SECOND.multipliedBy(3));

    assertThat(started).containsExactly("a1", "a1", "a2");
    assertThat(probe.values).containsExactly("a1", "a2");
  }

  @Test
  void cancelStopsAllWorkAndReleasesAllLocks() {
    TestPublisher<String> words = TestPublisher.create();
    List<Object> discarded = new ArrayList<>();
    SignalProbe<String> probe =
        env.run(lockEachWord(words.flux(), 8).doOnDiscard(String.class, discarded::add));
    words.next("a1", "a2", "b1");
    env.time.advanceTime();

    env.cancel(probe);

    words.assertCancelled();
    assertThat(env.isFree("a")).isTrue();
    assertThat(env.isFree("b")).isTrue();
    env.advanceTime(Duration.ofMinutes(1));
    assertThat(started).containsExactly("a1", "b1");
    assertThat(discarded).containsExactly("a2");
  }

  @Test
  void unrequestedResultsAreDiscardedOnCancel() {
    List<Object> discarded = new ArrayList<>();
    SignalProbe<String> probe =
        env.run(lockEachWord(Flux.just("a1"), 8).doOnDiscard(String.class, discarded::add), 0);
    env.advanceTime(SECOND);

    env.cancel(probe);

    assertThat(discarded).containsExactly("a1");
  }

  /** The keys a and b are busy. Of the others, c1 is in its work and c2 is queued behind it. */
  @ParameterizedTest
  @ValueSource(strings = {"cancellation", "wait timeout", "source error", "invalid key", "close"})
  void everyElementReachesWorkOrDiscardHookOnce(String ending) {
    List<String> words = new ArrayList<>(List.of("a1", "b1", "c1", "a2", "c2"));
    List<String> discarded = new ArrayList<>();
    TestPublisher<String> source = TestPublisher.create();
    env.run(env.otherLocker().acquire(List.of("a", "b"), OPTIONS)).value();
    LockOptions options = OPTIONS.waitAtMost(Duration.ofMillis(500));
    SignalProbe<String> probe =
        env.run(
            source
                .flux()
                .transform(
                    lockEach(
                        env.locker, word -> word.replaceAll("\\d", ""), options, this::slow, 8))
                .doOnDiscard(String.class, discarded::add));
    words.forEach(source::next);
    env.advanceTime(Duration.ZERO);

    switch (ending) {
      case "cancellation" -> env.cancel(probe);
      case "source error" -> source.error(new IllegalStateException());
      case "invalid key" -> {
        words.add("1");
        source.next("1");
      }
      case "close" -> env.run(env.locker.close());
      default -> {}
    }
    env.advanceTime(TTL.multipliedBy(2));

    words.remove("c1");
    assertThat(started).containsExactly("c1");
    assertThat(discarded)
        .filteredOn(word -> !word.equals("c1"))
        .containsExactlyInAnyOrderElementsOf(words);
  }

  @Test
  void invalidKeyFailsAndReleasesAllLocks() {
    for (String bad : new String[] {"", null}) {
      Flux<String> results =
          Flux.just("a1", "b1")
              .transform(
                  lockEach(
                      env.locker,
                      word -> word.equals("b1") ? bad : key(word),
                      OPTIONS,
                      this::slow,
                      8));

      env.run(results).error(IllegalArgumentException.class);
      assertThat(env.isFree("a")).isTrue();
    }
  }

  @Test
  void fatalErrorInKeyFunctionTerminatesAndReleasesAllLocks() {
    LinkageError fatal = new LinkageError("fatal");
    Flux<String> results =
        Flux.just("a1", "b1")
            .transform(
                lockEach(
                    env.locker,
                    word -> {
                      if (word.equals("b1")) {
                        throw fatal;
                      }
                      return key(word);
                    },
                    OPTIONS,
                    this::slow,
                    8));

    assertThat(env.run(results).error).isSameAs(fatal);
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void nullWorkFailsAndReleasesLock() {
    Flux<String> results =
        Flux.just("a1")
            .transform(
                lockEach(env.locker, LockEachTest::key, OPTIONS, word -> (Mono<String>) null, 8));

    env.run(results).error(NullPointerException.class);
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void concurrencyOutOfRangeIsRejectedEagerly() {
    for (int concurrency : new int[] {0, -1, 100_001}) {
      assertThatThrownBy(() -> lockEachWord(Flux.empty(), concurrency))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessage("concurrency must be between 1 and 100,000, was " + concurrency);
    }
  }

  @Test
  void workSeesCurrentLockAndSubscriberContext() {
    Flux<String> results =
        Flux.just("a1", "b1")
            .transform(
                lockEach(
                    env.locker,
                    LockEachTest::key,
                    OPTIONS,
                    word ->
                        CurrentLock.get()
                            .map(Lock::keys)
                            .flatMap(
                                keys ->
                                    Mono.deferContextual(
                                        context ->
                                            Mono.just(keys + context.get("user").toString()))),
                    8));

    SignalProbe<String> probe = env.run(results.contextWrite(context -> context.put("user", "me")));

    assertThat(probe.values).containsExactlyInAnyOrder("[a]me", "[b]me");
  }

  @Test
  void eachSubscriptionHasItsOwnQueue() {
    Flux<String> results = lockEachWord(Flux.just("a1"), 1);

    SignalProbe<String> first = env.run(results);
    env.cancel(first);
    SignalProbe<String> second = env.run(results);
    env.advanceTime(SECOND);

    assertThat(first.values).isEmpty();
    assertThat(second.value()).isEqualTo("a1");
  }

  @Test
  void longQueueOfSynchronousWorkDoesNotOverflowStack() {
    List<Integer> all = IntStream.range(0, 20_000).boxed().toList();

    SignalProbe<Integer> probe =
        env.run(
            Flux.fromIterable(all)
                .transform(lockEach(env.locker, any -> "a", OPTIONS, Mono::just, 4)));

    assertThat(probe.values).hasSameSizeAs(all);
    assertThat(probe.values).isSorted();
  }
}
