// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockActivity;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.store.Transfer;
import io.monolock.store.Turn;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** What the documented ACL users may do, and how other calls fail. */
@ExtendWith(RedisExtension.class)
class LeastPrivilegeTest extends RedisStoreTestBase {

  private static final Duration LIMIT = Duration.ofSeconds(30);
  private static final LockOptions OPTIONS = LockOptions.of(LONG).waitAtMost(LIMIT);
  private static final String CAROL = "Alice-Alice-Alice-Alix";

  /** Wake-ups and the checks of grants have tests of their own. */
  private static final List<String> NOT_FOR_OPERATIONS =
      List.of("+client|tracking", "+info", "+wait");

  private final RedisServer server;
  private DocumentedUser user;

  LeastPrivilegeTest(RedisServer server) {
    this.server = server;
  }

  @AfterEach
  void deleteUser() {
    closeStores(); // Their releases still need the user.
    user.deleteFrom(server);
  }

  private RedisLockStore storeOf(DocumentedUser user) {
    this.user = user;
    user.createOn(server);
    return storeOn(user.at(server.uri()));
  }

  private RedisLockStore storeOf(String user) {
    return storeOf(DocumentedUser.named(user));
  }

  private ReactiveLocker lockerOver(LockStore store) {
    return closedAfterTest(ReactiveLocker.builder(store).commandTimeout(LIMIT));
  }

  private static StoreFailure assertRefused(Mono<?> call) {
    StoreFailure refused = failure(call);
    assertThat(refused.reason()).as(refused.toString()).isEqualTo(Reason.PERMISSION);
    assertThat(refused.isTransient()).isFalse();
    return refused;
  }

  /** Runs every operation that the user is documented to support, except wake-ups. */
  private Mono<Void> documentedOperations(RedisLockStore store, String user) {
    List<Mono<?>> operations =
        switch (user) {
          case "plain", "woken" -> lockCalls(store);
          case "fenced" ->
              Stream.concat(lockCalls(store).stream(), fencingCalls(store).stream()).toList();
          case "shared" -> sharedLockCalls(store);
          case "fair" ->
              Stream.concat(lockCalls(store).stream(), fairLockCalls(store).stream()).toList();
          case "operator" -> adminCalls(store);
          case "app" ->
              Stream.of(
                      lockCalls(store),
                      fencingCalls(store),
                      sharedLockCalls(store),
                      adminCalls(store))
                  .flatMap(List::stream)
                  .toList();
          default -> throw new AssertionError(user);
        };
    return Flux.fromIterable(operations).concatMap(operation -> operation).then();
  }

  private static List<Mono<?>> lockCalls(RedisLockStore store) {
    return List.of(
        store.acquire(new AcquireRequest(AB, ALICE, "", LONG, false)),
        store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)),
        store.acquire(new AcquireRequest(A, BOB, "", LONG, false)),
        store.extend(new ExtendRequest(AB, ALICE, LONG.multipliedBy(2))),
        store.remaining(AB, ALICE),
        store
            .transfer(ALICE, new AcquireRequest(AB, BOB, "", LONG, false))
            .flatMap(Transfer::grant),
        store.release(new ReleaseRequest(A, BOB, LONG)),
        store.release(new ReleaseRequest(AB, BOB, Duration.ZERO)));
  }

  private static List<Mono<?>> fencingCalls(RedisLockStore store) {
    return List.of(
        store.acquire(new AcquireRequest(AB, ALICE, "", LONG, true)),
        store.transfer(ALICE, new AcquireRequest(AB, BOB, "", LONG, true)).flatMap(Transfer::grant),
        store.locks.memberOperations().raiseFence(AB, BOB, 1),
        store.release(new ReleaseRequest(AB, BOB, Duration.ZERO)));
  }

  private static List<Mono<?>> sharedLockCalls(RedisLockStore store) {
    LockStore shared = store.in(new Mode(Mode.UNLIMITED, false));
    LockStore permits = store.in(new Mode(2, false));
    return List.of(
        shared.acquire(new AcquireRequest(AB, ALICE, "Alice", LONG, false)),
        shared.acquire(new AcquireRequest(A, ALICE, "", LONG.multipliedBy(2), false)),
        permits.acquire(new AcquireRequest(A, CAROL, "Alice", LONG, false)),
        permits.acquire(new AcquireRequest(A, BOB, "", LONG, false)),
        shared.acquire(new AcquireRequest(A, ALICE, "", LONG, true)),
        shared.extend(new ExtendRequest(AB, ALICE, LONG.multipliedBy(3))),
        shared.remaining(AB, ALICE),
        permits
            .transfer(CAROL, new AcquireRequest(A, BOB, "Bob", LONG, false))
            .flatMap(Transfer::grant),
        permits.release(new ReleaseRequest(A, BOB, LONG)),
        permits.release(new ReleaseRequest(A, BOB, Duration.ZERO)),
        shared.release(new ReleaseRequest(AB, ALICE, Duration.ZERO)));
  }

  private List<Mono<?>> fairLockCalls(RedisLockStore store) {
    server.command("SET", "lock:shared", "monolock:shared:1", "PX", "1000");
    LockStore fair = store.in(new Mode(1, true));
    Turn turn = new Turn(LONG, false);
    return List.of(
        fair.acquire(new AcquireRequest(LockKeys.of("lock:shared"), ALICE, "", LONG, false)),
        fair.acquire(new AcquireRequest(A, ALICE, "", LONG, false)),
        fair.acquire(new AcquireRequest(A, BOB, "", LONG, false).withTurn(turn)),
        fair.leave(A, BOB),
        fair.transfer(ALICE, new AcquireRequest(A, BOB, "", LONG, false).withTurn(turn))
            .flatMap(Transfer::grant),
        fair.release(new ReleaseRequest(A, BOB, Duration.ZERO)));
  }

  private List<Mono<?>> adminCalls(RedisLockStore store) {
    server.command("SET", "lock:held", ALICE);
    String until = "" + (System.currentTimeMillis() + LONG.toMillis());
    server.command("SET", "lock:shared", "monolock:shared:1", "PX", "" + LONG.toMillis());
    server.command("ZADD", "lock:shared:shared", until, ALICE);
    return List.of(
        store.inspect("lock:held"),
        store.list("lock:held").single(),
        store.forceRelease("lock:held"),
        store.holders("lock:shared").single(),
        store.forceRelease("lock:shared"),
        store.health());
  }

  @ParameterizedTest
  @ValueSource(strings = {"plain", "fenced", "shared", "fair", "woken", "operator", "app"})
  void documentedUserCanRunItsOperations(String name) {
    RedisLockStore store = storeOf(name);

    result(documentedOperations(store, name));

    assertThat(server.command("KEYS", "lock:?")).isEqualTo(List.of());
  }

  static Stream<Object[]> permissions() {
    return Stream.of("plain", "fenced", "shared", "fair", "woken", "operator", "app")
        .flatMap(
            name ->
                DocumentedUser.named(name).commands().stream()
                    .filter(permission -> !NOT_FOR_OPERATIONS.contains(permission))
                    .map(permission -> new Object[] {name, permission}));
  }

  @ParameterizedTest
  @MethodSource("permissions")
  void everyDocumentedPermissionIsNeeded(String name, String permission) {
    assertRefused(
        documentedOperations(storeOf(DocumentedUser.named(name).without(permission)), name));
  }

  @ParameterizedTest
  @ValueSource(strings = {"plain", "fenced", "shared", "fair", "woken", "operator", "app"})
  void otherKeysAreRefused(String name) {
    RedisLockStore store = storeOf(name);

    assertRefused(store.forceRelease("other:a"));
    assertRefused(store.inspect("other:a"));
  }

  @Test
  void fencedAcquireWithoutPermissionWritesNothing() {
    RedisLockStore store = storeOf("plain");

    StoreFailure refused =
        assertRefused(store.acquire(new AcquireRequest(AB, ALICE, "", LONG, true)));

    assertThat(refused.getMessage()).contains("its commands");
    assertThat(server.commandAsLong("DBSIZE")).isZero();
    assertThat(acquire(store, AB, ALICE)).isInstanceOf(Granted.class);
  }

  /** Redis does not roll back what a script wrote before it was rejected. */
  @ParameterizedTest
  @ValueSource(strings = {"+hset", "+pexpireat", "+set", "+zadd"})
  void scriptRejectedHalfwayLeavesNoKeys(String permission) {
    RedisLockStore store = storeOf(DocumentedUser.named("shared").without(permission));
    ReactiveLocker locker = lockerOver(store);

    assertThatThrownBy(() -> result(locker.tryAcquire("lock:a", OPTIONS.shared(true))))
        .extracting(e -> ((LockStoreException) e).reason())
        .isEqualTo(Reason.PERMISSION);

    await().until(() -> server.commandAsLong("EXISTS", "lock:a", "lock:a:shared") == 0);
  }

  @Test
  void userWithoutZaddTakesNoLockThatItCouldNotRelease() {
    LockStore readers =
        storeOf(DocumentedUser.named("shared").without("+zadd"))
            .in(new Mode(Mode.UNLIMITED, false));

    assertRefused(readers.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));

    assertThat(server.commandAsLong("DBSIZE")).isZero();
  }

  /** The user cannot take a shared lock itself, so another user holds it. */
  @Test
  void userWithoutSharedLockPermissionsWaitsForReaders() {
    LockStore shared = storeOn(server).in(new Mode(Mode.UNLIMITED, false));
    result(shared.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));

    RedisLockStore store = storeOf("plain");

    assertThat(acquire(store, A, BOB)).isInstanceOf(Busy.class);
    result(shared.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));
    assertThat(acquire(store, A, BOB)).isInstanceOf(Granted.class);
  }

  @Test
  void userWithoutHealthPermissionCanAcquireAndInspect() {
    RedisLockStore store = storeOf("plain");

    assertRefused(store.health());
    assertThat(acquire(store, A, ALICE)).isInstanceOf(Granted.class);
    assertThat(result(store.inspect("lock:a")).key()).isEqualTo("lock:a");
  }

  @Test
  void adminUserCannotAcquire() {
    RedisLockStore store = storeOf("operator");

    assertRefused(store.acquire(new AcquireRequest(A, BOB, "", LONG, false)));

    assertThat(server.commandAsLong("DBSIZE")).isZero();
  }

  private boolean isTracked() {
    return server
        .commandAsString("CLIENT", "LIST")
        .lines()
        .filter(client -> client.contains(" user=" + user.name() + " "))
        .anyMatch(client -> client.matches(".* flags=\\w*t\\w* .*"));
  }

  @Test
  void documentedUserCanEnableTracking() {
    RedisLockStore store = storeOf("woken");
    acquire(store, A, ALICE);
    Disposable waiter = store.wakeUps(A, null).subscribe();

    await().until(this::isTracked);

    waiter.dispose();
  }

  @Test
  void waiterWithoutTrackingPermissionAcquiresByPolling() {
    ReactiveLocker holder = lockerOver(storeOf("plain"));
    Lock held = holder.acquire("lock:a", OPTIONS).block(LIMIT);
    ReactiveLocker other = lockerOver(storeOn(user.at(server.uri())));
    CompletableFuture<Lock> waiter = other.acquire("lock:a", OPTIONS).toFuture();
    await()
        .until(
            () ->
                other.activity().stream()
                    .anyMatch(activity -> activity.state() == LockActivity.State.WAITING));

    held.release().block(LIMIT);

    assertThat(waiter).succeedsWithin(LIMIT).matches(Lock::isValid);
    assertThat(isTracked()).isFalse();
  }
}
