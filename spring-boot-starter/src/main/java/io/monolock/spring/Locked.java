// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.aot.hint.annotation.Reflective;

/**
 * Runs a bean method under a distributed lock.
 *
 * <pre>{@code
 * @Locked(keys = "'order:' + #id", waitAtMost = "2s")
 * Mono<Receipt> pay(long id) {
 *   return payments.chargeIfUnpaid(id);
 * }
 * }</pre>
 *
 * <p>The return type determines what the lock covers:
 *
 * <ul>
 *   <li>{@code Mono}, {@code Flux} or a Kotlin {@code suspend} function: each subscription
 *       evaluates the keys, acquires the lock, calls the method and releases the lock when the
 *       result ends. {@link io.monolock.reactor.CurrentLock} provides the handle.
 *   <li>{@code CompletableFuture} or {@code CompletionStage}: the call starts the acquisition, the
 *       method runs on {@code Schedulers.boundedElastic()}, and the lock is held until its future
 *       completes. With {@code @Async}, the executor's thread waits for the lock, runs the method
 *       and waits for its future, which may also be a {@code Future}.
 *   <li>A plain value or {@code void}: the calling thread waits for the lock and runs the method,
 *       as with {@link io.monolock.blocking.BlockingLocker}. {@link
 *       io.monolock.blocking.BlockingLock#current} provides the handle.
 * </ul>
 *
 * <p>An asynchronous method with a single result usually {@linkplain #finishOnCancel finishes}
 * under its lock if its caller cancels. Where it is cancelled, the lock is released once a reactive
 * commit in flight has ended. A {@code suspend} function keeps the lock until it has ended, and so
 * does a method that has not yet returned its future.
 *
 * <p>The lock encloses a {@code @Transactional} transaction of the same method, so the commit
 * precedes the release. A lock that is taken inside the caller's transaction is {@linkplain
 * #holdUntilCommit held until that transaction completes}. A transaction rolls back if its lock is
 * known to be lost before the commit. If only the release finds the loss, the call that started the
 * transaction fails after the commit.
 *
 * <p>The lock advice has the order {@code Ordered.LOWEST_PRECEDENCE - 1000}. With a lower order in
 * {@code EnableTransactionManagement}, the method's transaction begins first and counts as the
 * caller's.
 *
 * <p>Unset options use the locker's defaults ({@code monolock.*}). String attributes other than
 * {@link #fallback} accept {@code ${placeholders}} and <code>#{expressions}</code>, which are
 * evaluated once, and durations need a unit. The annotation also works on interface methods and as
 * a meta-annotation, once per method.
 *
 * <p>Only calls through the Spring proxy are locked. The application fails at startup if the
 * bytecode shows a call on {@code this} that lacks the lock, if an attribute is invalid, if the
 * result is another lazy or asynchronous type, if Spring cannot proxy the method, or if it is an
 * initialization or destruction callback.
 *
 * <p>So does a bean that Spring calls without a proxy, such as an aspect or a dependency of a
 * post-processor. Interface methods include those of HTTP interface clients, Spring Data
 * repositories and lambdas. If a job's bean is in a dependency cycle, all its scheduled methods run
 * through the proxy.
 *
 * <h2>Scheduled methods</h2>
 *
 * <p>The scheduler's calls of a {@code @Scheduled} method run once per trigger across all
 * instances, by the rules of {@link io.monolock.reactor.Job}. Retries belong to their run. A method
 * with permits, a shared lock, a fallback for a busy lock, or a {@link #waitAtMost} above zero
 * without {@link OnBusy#SKIP} only takes its lock, as does any call by hand.
 *
 * <h2>Threads and thread-local values</h2>
 *
 * <p>A {@code Mono} or {@code Flux} method runs on the locker's {@code publishOn} scheduler, and
 * must not block. The future of a locked method completes on {@code Schedulers.boundedElastic()}.
 * An exception from an asynchronous method or its inner advice arrives through its result.
 *
 * <p>An asynchronous method, its advice and its key expressions see these values of the calling
 * thread:
 *
 * <ul>
 *   <li>The MDC, Spring Security's context, the locale, the context class loader and {@code
 *       AopContext.currentProxy()}.
 *   <li>Every value in the {@code ContextRegistry} of {@code io.micrometer:context-propagation},
 *       such as the current observation. Register your own {@code ThreadLocal} there with {@code
 *       registerThreadLocalAccessor}.
 * </ul>
 *
 * <p>If the subscriber of a {@code Mono} or {@code Flux} has its own MDC, user, locale or
 * registered value, that value takes precedence.
 *
 * <p>With that library, {@code spring.reactor.context-propagation=auto} also restores registered
 * values from the Reactor context, and after later thread switches. The property works without
 * WebFlux.
 *
 * <p>The servlet request is not carried over, because it can end while the call waits. If the
 * request outlasts the call, register Spring's {@code RequestAttributesThreadLocalAccessor}.
 *
 * <h2>Other advice</h2>
 *
 * <p>Method security, {@code @Async}, {@code @ConcurrencyLimit} and aspects with a lower order run
 * outside the lock. For an asynchronous method, they return before the method has run. Caching,
 * validation, {@code @Observed}, Spring Retry and unordered aspects run inside the lock, once per
 * subscription.
 *
 * <p>Each retry of Spring's {@code @Retryable} acquires the lock again. In two cases, the retries
 * run inside the lock instead:
 *
 * <ul>
 *   <li>The lock has {@code holdAtLeast}, so a retry would find the key of the failed attempt.
 *   <li>The method returns a future and is not {@code @Async}.
 * </ul>
 *
 * <p>Retries inside the lock do not repeat a failed acquisition. If {@code includes} names a lock
 * exception, every retry acquires the lock again.
 *
 * <h2>Kotlin</h2>
 *
 * <p>The caller of a cancelled {@code suspend} function resumes at once. The lock is held until the
 * function and its children have ended, up to {@link #maxHold}. That includes a blocking call and
 * cleanup in {@code finally}, but not a coroutine in another scope. Calls to other beans follow the
 * rules of {@code SuspendingLocker.withLock}.
 *
 * <p>An override of a generic function inherits its {@code @Locked}, and takes the same lock
 * through either declaration. A value class adds its underlying value to a key. An override that
 * inherits the annotation but cannot be locked fails at startup, unless only its generic
 * declaration can be called.
 *
 * <p>A {@code suspend} function may return {@code Result} or a value class on Spring Framework
 * 7.0.10 or newer.
 *
 * <p>Spring's class proxies mishandle these {@code suspend} overrides:
 *
 * <ul>
 *   <li>One that returns a value class for a generic result fails at startup. Declare {@code
 *       Result<T>} or the value class in the generic function.
 *   <li>One that takes a value class for an interface's generic parameter, or narrows its result
 *       from a nullable value class, fails when it is called through the interface. Inject the
 *       class.
 *   <li>One that implements a function type can return without running when it is called through
 *       that type. Inject the class, or declare {@code suspend operator fun invoke} in an
 *       interface.
 * </ul>
 */
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
@Retention(RetentionPolicy.RUNTIME)
@Documented
@Reflective(LockedMethodHints.class)
public @interface Locked {

  /**
   * Sets a literal key for all calls, such as {@code nightly-report}. Use either this or {@link
   * #keys}.
   *
   * @return the key, or empty if {@link #keys} is set
   */
  String key() default "";

  /**
   * Sets SpEL expressions for keys, which are acquired all or none. Refer to the annotated method's
   * parameters by name ({@code #id}, which needs {@code -parameters}) or position ({@code #p0}),
   * and to beans as {@code @name}. The root object has {@code method}, {@code methodName}, {@code
   * args}, {@code target} and {@code targetClass}. Unknown variables and root properties fail at
   * startup.
   *
   * <p>A collection or array yields several keys. Keys are built from simple values such as
   * strings, numbers, UUIDs, enums and times; a {@code Date} is formatted in UTC. A null or empty
   * key, or any other object, fails the call with {@link IllegalArgumentException}. Note that
   * {@code 'order:' + null} is the valid key {@code order:null}.
   *
   * <p>Expressions use the parameter names of the annotated declaration, which may be in an
   * interface. If arguments that violate validation constraints yield no key, the call fails with
   * the constraint violation.
   *
   * @return the expressions, or none if {@link #key} is set
   */
  String[] keys() default {};

  /**
   * Selects the {@link io.monolock.ReactiveLocker} bean. It is required if there are several
   * candidates and none is primary.
   *
   * @return the bean name, or empty for the only or primary locker
   */
  String locker() default "";

  /**
   * Sets the time after which the lock expires unless refreshed, such as {@code 10s} or {@code
   * PT10S}; 10 ms to 365 days.
   *
   * @return a duration, or empty for the locker's default
   */
  String ttl() default "";

  /**
   * Limits the wait for the lock. {@code 0s} means a single attempt, which is the default with
   * {@link OnBusy#SKIP}.
   *
   * @return a duration, or empty for the locker's default
   */
  String waitAtMost() default "";

  /**
   * Sets how long a single attempt or a job's trigger waits for an unavailable store. A job's
   * default is a minute or half its period, whichever is shorter. See {@link
   * io.monolock.LockOptions#waitForStore(java.time.Duration)}.
   *
   * @return a duration, or empty for the locker's default
   */
  String waitForStore() default "";

  /**
   * Chooses what happens if the lock is still busy when the wait ends.
   *
   * @return whether the call fails or is skipped
   */
  OnBusy onBusy() default OnBusy.FAIL;

  /**
   * Names a method of the same bean that provides the result if the lock cannot be acquired. It may
   * have any visibility, and needs a compatible result. It takes this method's parameters followed
   * by the exception, or only the exception; if both exist, the first form is used. A private
   * fallback in this method's class takes precedence over those in subclasses. The fallback of a
   * {@code suspend} function need not suspend, unless it returns a value class. Such a result needs
   * exactly the method's type.
   *
   * <p>The exception's type selects what the fallback handles. Overload the name to handle both:
   *
   * <ul>
   *   <li>{@link io.monolock.LockNotAcquiredException}: the lock is still busy when the wait ends.
   *   <li>{@link io.monolock.LockStoreException}: a transient store failure. It still reaches the
   *       locker's observers, and is logged at most every 10 seconds per method. A permanent
   *       failure, an {@linkplain io.monolock.LockStoreException#isLimitExceeded exceeded limit}
   *       and a {@linkplain io.monolock.store.StoreProblem.Reason#withholdsGrants withheld grant}
   *       reach the caller. In rare cases, Lettuce reports a rejected login as a closed connection,
   *       which is a transient failure.
   * </ul>
   *
   * <p>The fallback runs only if this call's own acquisition fails, so never after the method has
   * started, or for a lost lock, a closed locker or a cancelled caller. It does not change the wait
   * or the rules for transactions. It runs on the kind of thread and with the thread-local values
   * that the method would have had, and its exception reaches the caller unwrapped. After a wait
   * for another call in the same reactive transaction, neither the method nor its fallback can rely
   * on the locker's scheduler. The rules of {@link #finishOnCancel} also cover a fallback that has
   * started, but neither {@link #maxHold} nor the wait at shutdown applies to it.
   *
   * <p><b>The fallback runs without the lock, while another process may hold the key.</b> The
   * method's argument validation, Spring Security's interceptors and the application's aspects
   * apply to it, and see a call of this method. Its result is not validated. Caches, retries and
   * meters inside the lock do not apply. Its own security and aspect annotations apply next, and so
   * does its own {@code @Transactional}. Without that, a fallback for an outage gets this method's
   * transaction. One for a busy lock gets its class's, unless that is read-only, this method opts
   * out of it, or the caller has a transaction. A plain function in place of a suspend function
   * gets neither. Advice outside the lock, such as {@code @Retryable}, sees its result.
   *
   * <p>The application fails at startup if the method is missing or does not fit, if it takes
   * another exception type, or if it handles a busy lock although {@link #onBusy} is {@link
   * OnBusy#SKIP}.
   *
   * @return the method's literal name, or empty for no fallback
   */
  String fallback() default "";

  /**
   * Sets the time after the grant at which a refreshed lock ends, even if the TTL is longer.
   *
   * @return a duration, or empty for the locker's default
   */
  String maxHold() default "";

  /**
   * Keeps the keys locked for a minimum time after the grant. With {@link OnBusy#SKIP}, the method
   * runs at most once in that time across all instances.
   *
   * @return a duration, or empty for the locker's default
   */
  String holdAtLeast() default "";

  /**
   * Sets diagnostic text to store with the lock, such as a host name.
   *
   * @return the text, or empty for the locker's default
   */
  String metadata() default "";

  /**
   * Controls whether the lock is refreshed while the work runs.
   *
   * @return one value, or none for the locker's default
   */
  boolean[] autoRefresh() default {};

  /**
   * Requests a fencing token. {@link #permits} and {@link #shared} locks on several keys cannot be
   * fenced: setting this attribute on them is an error, while a fenced locker default is ignored.
   *
   * <p>A nested call on a reentrant locker gets a token only if one fenced outer lock holds all its
   * keys.
   *
   * @return one value, or none for the locker's default
   */
  boolean[] fenced() default {};

  /**
   * Sets whether cancelled work runs to completion under the lock. Blocking methods always do.
   * Unless this attribute or the locker's default is set, the first matching rule applies:
   *
   * <ol>
   *   <li>A call inside a caller's reactive transaction is cancelled, because its remaining
   *       statements would run after the rollback.
   *   <li>A {@code Transactional} method that starts a writable R2DBC transaction finishes. The
   *       locks around it wait for it, and the loss of one cancels it.
   *   <li>A {@code Flux}, a {@link #shared} lock and a call inside another lock are cancelled. A
   *       method that returns a future has no context in which to see an asynchronous caller's lock
   *       or transaction.
   *   <li>Any other method finishes.
   * </ol>
   *
   * <p>By default, a method has one TTL from the cancellation or the client's disconnect to finish.
   * It is then cancelled, with a warning. With {@code true}, it finishes in all cases and without
   * that limit, so give it a timeout of its own, or it keeps the lock until {@link #maxHold} if it
   * hangs. Inside a cancelled caller's transaction, its remaining statements then run without a
   * transaction. With {@code false}, it follows every cancellation, but a WebFlux request still
   * outlasts a disconnect.
   *
   * <p>A method that is cancelled keeps its lock for a reactive commit only within these limits.
   * The transaction manager must be a {@code ConfigurableTransactionManager} bean of the same
   * context.
   *
   * <ul>
   *   <li>The call waits up to 30 seconds for a transaction that starts with the method. That
   *       transaction's before-commit callbacks must end within 5 seconds.
   *   <li>Spring does not say to which call a later transaction belongs. The call therefore waits
   *       up to 5 seconds for every commit in flight whose transaction began while the call ran.
   *   <li>An R2DBC driver can send a cancelled statement after the rollback, where it commits by
   *       itself. The lock lasts 50 ms longer for that. A slower statement can overwrite the next
   *       holder's update.
   * </ul>
   *
   * <p>The lock of a method that is cancelled does not reliably cover a statement outside a
   * transaction, or a later transaction of the call that is still preparing its commit.
   *
   * @return one value, or none for the locker's default
   */
  boolean[] finishOnCancel() default {};

  /**
   * Makes this a read lock, which excludes only exclusive holders.
   *
   * @return one value, or none for the locker's default
   */
  boolean[] shared() default {};

  /**
   * Makes this a semaphore with the given number of concurrent holders across all instances.
   *
   * @return one value, or none for the locker's default
   */
  int[] permits() default {};

  /**
   * Sets {@link #permits} from a placeholder or expression, such as {@code ${render.permits}}. It
   * is read once, at startup. Setting both attributes fails at startup.
   *
   * @return text that resolves to an integer, or empty to use {@link #permits}
   */
  String permitsString() default "";

  /**
   * Takes this many of the {@link #permits} at once.
   *
   * @return one value, or none for the locker's default
   */
  int[] weight() default {};

  /**
   * Sets {@link #weight} from a placeholder or expression, such as {@code ${render.weight}}. It is
   * read once, at startup. Setting both attributes fails at startup.
   *
   * @return text that resolves to an integer, or empty to use {@link #weight}
   */
  String weightString() default "";

  /**
   * Grants the lock in FIFO order across all instances.
   *
   * @return one value, or none for the locker's default
   */
  boolean[] fair() default {};

  /**
   * Sets whether a blocking method is interrupted when its lock is lost, or is given up by a
   * closing locker. An interrupt closes NIO channels and some JDBC connections. Other methods are
   * cancelled instead, and ignore this attribute.
   *
   * @return whether to interrupt the thread that runs the method
   * @see io.monolock.blocking.BlockingLocker#interruptOnLoss
   */
  boolean interruptOnLoss() default true;

  /**
   * Keeps the lock until the caller's transaction completes, so that the next holder sees its
   * writes. Later calls in that transaction reuse the lock. This applies to blocking methods in a
   * blocking transaction and to reactive methods in a reactive one, unless the method suspends the
   * transaction. A semaphore's permit is always released when the method ends. So is every lock in
   * a transaction without synchronization, which is the default for Kafka, JMS, RabbitMQ and
   * Pulsar.
   *
   * <p>These rules apply to further calls on a key that the transaction holds:
   *
   * <ul>
   *   <li>A nested {@link OnBusy#SKIP} call is skipped. On a reentrant locker, it runs.
   *   <li>An exclusive call after a shared one fails with {@link IllegalStateException}, because
   *       another writer could get in between. In a read-only transaction, or if the writer sets
   *       this attribute to {@code false}, it releases the read lock with all its keys and then
   *       waits.
   *   <li>A call that suspends the transaction, through its propagation or another transaction
   *       manager, fails with {@link IllegalStateException} unless it can borrow the lock.
   *   <li>A direct call, except {@code withLock} and {@code tryWithLock} of the auto-configured
   *       {@code BlockingLocker}, a call on another locker, and an asynchronous method in a
   *       blocking transaction wait until the transaction ends. The transaction must not wait for
   *       such a call. In that case, {@code lock()} of the bean's standard locks fails instead.
   *   <li>A concurrent reactive call waits for the running call. Two readers run together.
   *   <li>A call within an earlier call's {@link #holdAtLeast} finds the key busy.
   *   <li>A call from an {@code AFTER_COMMIT} listener acquires the lock again, because the
   *       transaction has released it.
   *   <li>A call whose keys come from several earlier calls has no fencing token. If it sets {@link
   *       #fenced}, it fails with {@link IllegalStateException}. List all keys in the first call.
   * </ul>
   *
   * <p>Spring does not report the end of a reactive transaction that is cancelled while suspended.
   * After a suspension, a transaction must therefore complete or make a locked call within the TTL
   * of its locks, or within one minute if that is longer. Otherwise it loses its locks. The
   * rollback of a {@code Transactional} method is usually noticed within a second.
   *
   * <p>With {@code false}, the lock ends with the method. A {@code Transactional} method that loses
   * its lock still prevents the caller's commit.
   *
   * <p>If neither this attribute nor the property is set, and the method is neither {@code
   * Transactional} nor {@link #shared}, the lock is held less strictly. A read-only transaction
   * keeps it only for a deferred cache write, {@link #maxHold} limits only the method, and later
   * blocking scopes on the same thread can borrow it.
   *
   * <ul>
   *   <li>After the method, such a lock is refreshed until the commit. The limit is the locker's
   *       default {@code maxHold}, or the rest of the method's if that is longer. A later call's
   *       limit does not shorten the lease that it finds.
   *   <li>A blocking locked method and the scopes of the auto-configured {@code BlockingLocker} can
   *       borrow the lock while the transaction is suspended. They must run in no transaction or a
   *       read-only one, be readers, or set this attribute to {@code false}. A borrower cannot see
   *       the suspended transaction's writes.
   *   <li>These calls never borrow: {@code acquire}, {@code asLock}, a call that sets this
   *       attribute to {@code true}, and a method that can start a writable transaction, unless it
   *       is a reader or sets {@code false}. Nor does a call that needs {@code holdAtLeast}, its
   *       own owner token or a fencing token that the lock lacks.
   * </ul>
   *
   * <p>The lock lasts until the last write of a transaction-aware cache, if there is one:
   *
   * <ul>
   *   <li>An {@code afterCommit} callback that precedes the last write runs under the lock, so it
   *       must not wait for another holder. Any write counts, even that of an unrelated
   *       {@code @Cacheable} miss. A warning names such a callback if it fails or takes a second.
   *       If it takes a lock or starts a transaction, the lock ends first, with a warning. If a
   *       write is added during the commit, as by a JPA entity listener, that applies to every
   *       callback.
   *   <li>A method that joins no transaction, as with {@code REQUIRES_NEW}, performs its cache
   *       writes before its release, unless it has a permit or sets {@code false}. The caller's
   *       commit repeats its evictions, and evicts its new entries if the caller has an earlier put
   *       in that cache.
   * </ul>
   *
   * <p>After a deadlock, the exception names the keys that the caller's transaction and enclosing
   * calls hold. For an asynchronous call, it names a blocking caller's keys only if you pass {@link
   * io.monolock.blocking.BlockingLock#context}. If a lock protects no data, {@code false} avoids
   * deadlocks between keys, and between a key and a row. It also lets a method join the outer of
   * two managers' transactions, if another lock covers its writes.
   *
   * @return one value, or none for {@code monolock.hold-until-commit}
   */
  boolean[] holdUntilCommit() default {};

  /** The result of a call whose lock is busy. */
  enum OnBusy {

    /**
     * The call fails with {@link io.monolock.LockNotAcquiredException}, or runs its {@link
     * Locked#fallback}.
     */
    FAIL,

    /**
     * The method is not called. A {@code Mono}, {@code Flux} or plain {@code Optional} result is
     * empty; a future completes with null, and other methods return null. Primitive and non-null
     * Kotlin return types, except {@code void} and {@code Unit}, fail at startup.
     *
     * <p>A single attempt is made unless the annotation sets {@link Locked#waitAtMost}. The skip is
     * logged at DEBUG and reported to {@link SkipObserver} beans.
     */
    SKIP
  }
}
