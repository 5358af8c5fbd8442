// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import io.monolock.Lock;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.store.LockStore;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.RedisCluster;
import io.monolock.test.SlotMigration;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;

/** The documented ACL user for clusters passes the store contracts and follows migrating keys. */
@Tag("thorough")
class LeastPrivilegeOnClusterTest extends ClusterTestBase implements RedisStoreContracts {

  private static final String KEY = "lock:a";

  private final DocumentedUser user = DocumentedUser.named("cluster");
  private RedisLockStore store;

  LeastPrivilegeOnClusterTest(RedisCluster cluster) {
    super(cluster);
  }

  @BeforeEach
  void createStore() {
    create(user);
    store = storeOn(client);
  }

  private void create(DocumentedUser user) {
    cluster.nodes().forEach(node -> user.createOn(node.server()));
  }

  @AfterEach
  void closeStore() {
    store.close().block(LIMIT);
  }

  @Override
  RedisURI seed(String uri) {
    return user.at(uri);
  }

  @Override
  public LockStore store() {
    return store;
  }

  @Test
  void keyWithoutHashTagCanBeFenced() {
    Lock lock = get(locker().acquire(KEY, OPTIONS.fenced(true)));

    assertThat(lock.fencingToken()).isPresent();
    assertThat(get(lock.release())).isTrue();
  }

  @Test
  void lockIsFollowedThroughMigrationAndFailover() {
    Lock lock = lock(locker(), KEY);
    SlotMigration migration = cluster.beginMigration(cluster.slotOf(KEY), primaryNotOwning(KEY));
    migration.moveKey(KEY);
    get(lock.extend(Duration.ofSeconds(30)));
    migration.finish();
    get(lock.extend(Duration.ofSeconds(40)));

    cluster.failOver(replicaOfOwnerOf(KEY));

    get(lock.extend(Duration.ofSeconds(50)));
    assertThat(get(lock.release())).isTrue();
  }

  private static void assertFailsWithPermissionError(Mono<Lock> acquisition) {
    LockStoreException refused = acquireFailure(acquisition);
    assertThat(refused.reason()).as(refused.toString()).isEqualTo(Reason.PERMISSION);
    assertThat(refused.isTransient()).isFalse();
  }

  private static LockStoreException acquireFailure(Mono<Lock> acquisition) {
    return assertThatExceptionOfType(LockStoreException.class)
        .isThrownBy(() -> acquisition.block(LIMIT))
        .actual();
  }

  @ParameterizedTest
  @ValueSource(strings = {"+cluster|nodes", "~{lock:*"})
  void missingPermissionIsPermanentError(String permission) {
    create(user.without(permission));

    assertFailsWithPermissionError(locker().acquire(KEY, OPTIONS.fenced(true)));
  }

  @Test
  void migratingKeysAreUnreachableWithoutAskingPermission() {
    create(user.without("+asking"));
    ReactiveLocker locker = locker();
    SlotMigration migration = cluster.beginMigration(cluster.slotOf(KEY), primaryNotOwning(KEY));

    assertThat(acquireFailure(locker.tryAcquire(KEY, OPTIONS)).reason())
        .isEqualTo(Reason.SERVER_STATE);
    migration.finish();
    assertThat(get(lock(locker, KEY).release())).isTrue();
  }

  /** Lettuce's own topology has credentials only for the seed, which is one of three primaries. */
  @Test
  void clusterClientWithoutUriUsesItsSeedsCredentialsOnAllNodes() {
    RedisClusterClient other = RedisClusterClient.create(seed(cluster.uris().get(0)));
    ReactiveLocker locker = ReactiveLocker.create(RedisLockStore.create(other));
    try {
      for (String key : List.of("lock:{a}", "lock:{b}", "lock:{c}")) {
        Lock lock = lock(locker, key);

        assertThat(cluster.ownerOf(key).server().commandAsString("CLIENT", "LIST"))
            .contains(" user=" + user.name() + " ");
        assertThat(get(lock.release())).isTrue();
      }
    } finally {
      get(locker.close());
      other.shutdown(Duration.ZERO, Duration.ofSeconds(2));
    }
  }

  @Test
  void wrongPasswordIsPermanentError() {
    cluster
        .nodes()
        .forEach(
            node -> node.server().command("ACL", "SETUSER", user.name(), "resetpass", ">another"));

    assertFailsWithPermissionError(locker().acquire(KEY, OPTIONS));
  }
}
