// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SslOptions;
import io.lettuce.core.SslVerifyMode;
import io.monolock.Lock;
import io.monolock.LockActivity;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.Certificates;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Locks over TLS, and the certificates that clients and servers reject. */
@Tag("thorough")
class TlsTest {

  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofSeconds(60)).waitAtMost(LIMIT);
  private static final String KEY = "lock:a";

  private static RedisServer server;
  private static RedisServer mutualTlsServer;
  private static Certificates trusted;
  private static Certificates untrusted;

  private final List<ReactiveLocker> lockers = new ArrayList<>();
  private final List<RedisClient> clients = new ArrayList<>();

  @BeforeAll
  static void start() {
    server = RedisServer.builder().tls().start();
    mutualTlsServer = RedisServer.builder().mutualTls().start();
    trusted = Certificates.ofServers();
    untrusted = Certificates.create();
  }

  @AfterAll
  static void stop() {
    server.close();
    mutualTlsServer.close();
  }

  @BeforeEach
  void flushServers() {
    server.command("FLUSHALL");
    mutualTlsServer.command("FLUSHALL");
  }

  @AfterEach
  void closeAll() {
    lockers.forEach(locker -> locker.close().block(LIMIT));
    clients.forEach(client -> client.shutdown(Duration.ZERO, Duration.ofSeconds(2)));
  }

  static SslOptions.Builder trusting(Certificates certificates) {
    return SslOptions.builder().jdkSslProvider().trustManager(certificates.authority().toFile());
  }

  static SslOptions.Builder presenting(Certificates certificates) {
    return trusting(Certificates.ofServers())
        .keyManager(certificates.client().toFile(), certificates.clientKey().toFile(), new char[0]);
  }

  private ReactiveLocker locker(SslOptions.Builder ssl, String uri) {
    return locker(ssl, RedisURI.create(uri));
  }

  private ReactiveLocker locker(SslOptions.Builder ssl, RedisURI uri) {
    RedisClient client = RedisClient.create();
    client.setOptions(ClientOptions.builder().sslOptions(ssl.build()).build());
    clients.add(client);
    ReactiveLocker locker = ReactiveLocker.create(RedisLockStore.create(client, uri));
    lockers.add(locker);
    return locker;
  }

  private static void assertCanLock(ReactiveLocker locker) {
    Lock lock = locker.acquire(KEY, OPTIONS).block(LIMIT);
    assertThat(lock.release().block(LIMIT)).isTrue();
  }

  private static void assertRejectedPermanently(ReactiveLocker locker, String text) {
    LockStoreException refused = acquireFailure(locker, OPTIONS);
    assertThat(refused.reason()).as(refused.toString()).isEqualTo(Reason.PERMISSION);
    assertThat(refused.isTransient()).isFalse();
    assertThat(refused).hasMessageContaining("TLS certificates").hasMessageContaining(text);
  }

  private static LockStoreException acquireFailure(ReactiveLocker locker, LockOptions options) {
    return assertThatExceptionOfType(LockStoreException.class)
        .isThrownBy(() -> locker.acquire(KEY, options).block(LIMIT))
        .actual();
  }

  @Test
  void acquireWaitAndReleaseWorkOverTls() {
    ReactiveLocker locker = locker(trusting(trusted), server.uri());
    ReactiveLocker other = locker(trusting(trusted), server.uri());
    Lock lock = locker.acquire(KEY, OPTIONS.fenced(true)).block(LIMIT);
    CompletableFuture<Lock> waiter = other.acquire(KEY, OPTIONS).toFuture();
    await()
        .until(
            () ->
                other.activity().stream()
                    .anyMatch(one -> one.state() == LockActivity.State.WAITING));

    assertThat(lock.release().block(LIMIT)).isTrue();

    assertThat(waiter).succeedsWithin(LIMIT).matches(Lock::isValid);
  }

  @Test
  void serverCertificateFromOtherAuthorityIsRejected() {
    assertRejectedPermanently(locker(trusting(untrusted), server.uri()), "PKIX path");
  }

  @Test
  void serverCertificateIsRejectedByDefaultTrustStore() {
    assertRejectedPermanently(
        locker(SslOptions.builder().jdkSslProvider(), server.uri()), "unable to find valid");
  }

  @Test
  void hostNameMismatchIsRejectedUnlessOnlyCaIsVerified() {
    RedisURI uri = RedisURI.create("localhost", server.port());
    uri.setSsl(true);
    assertRejectedPermanently(locker(trusting(trusted), uri), "No name matching localhost");
    uri.setVerifyPeer(SslVerifyMode.CA);
    assertCanLock(locker(trusting(trusted), uri));
  }

  @Test
  void clientWithTrustedCertificateCanLock() {
    assertCanLock(locker(presenting(trusted), mutualTlsServer.uri()));
  }

  @Test
  void clientWithoutCertificateIsRejected() {
    assertRejectedPermanently(
        locker(trusting(trusted), mutualTlsServer.uri()), "certificate_required");
  }

  @Test
  void clientCertificateFromOtherAuthorityIsRejected() {
    assertRejectedPermanently(locker(presenting(untrusted), mutualTlsServer.uri()), "unknown_ca");
  }

  @Test
  void plaintextClientFailsAsUnavailable() {
    ReactiveLocker plain = locker(trusting(trusted), RedisURI.create("127.0.0.1", server.port()));

    assertThat(acquireFailure(plain, OPTIONS.waitAtMost(Duration.ofSeconds(1))).reason())
        .isEqualTo(Reason.UNAVAILABLE);
  }

  @Test
  void storeReconnectsAfterConnectionIsCut() {
    try (FaultProxy proxy = FaultProxy.before(mutualTlsServer)) {
      ReactiveLocker locker = locker(presenting(trusted), "rediss://127.0.0.1:" + proxy.port());
      Lock lock = locker.acquire(KEY, OPTIONS).block(LIMIT);

      proxy.cut();

      await().ignoreExceptions().until(() -> lock.ttl().block(LIMIT).compareTo(LIMIT) <= 0);
      assertThat(lock.release().block(LIMIT)).isTrue();
      assertCanLock(locker);
      assertThat(proxy.accepted()).isGreaterThan(1);
    }
  }
}
