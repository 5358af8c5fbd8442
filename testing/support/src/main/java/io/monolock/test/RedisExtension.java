// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ExtensionContext.Store;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.TestWatcher;
import org.junit.platform.commons.support.AnnotationSupport;

/**
 * A JUnit extension that injects a {@link RedisServer}, {@link RedisCluster}, {@link
 * RedisSentinels} or {@link RedisMasters} into constructors, tests and lifecycle methods.
 *
 * <pre>{@code
 * @ExtendWith(RedisExtension.class)
 * class CounterTest {
 *   @Test
 *   void countsUp(RedisServer server) {
 *     assertThat(server.commandAsLong("INCR", "counter")).isEqualTo(1);
 *   }
 * }
 * }</pre>
 *
 * <p>A fixture starts on first use, is shared by a test class and its nested classes, and is closed
 * after the class. Tests in one class must therefore run sequentially; classes can run in parallel.
 *
 * <p>Before each test and its {@code @BeforeEach} methods, stopped or paused servers are brought
 * back, and data and scripts are flushed. A single server's {@link RedisServer#configure(String,
 * String)} changes are undone, but direct {@code CONFIG SET} changes are not. In a multi-server
 * fixture, proxy faults are cleared and the topology settles, while roles and slot ownership carry
 * over.
 *
 * <p>If a test fails, the end of each server log is printed and the file is kept.
 *
 * <p>Use {@link RedisSetup} to select the version and proxies, or {@link RedisServer#builder()} for
 * other settings.
 */
public final class RedisExtension
    implements ParameterResolver, BeforeEachCallback, AfterAllCallback, TestWatcher {

  private static final Namespace NAMESPACE = Namespace.create(RedisExtension.class);
  private static final int LOG_LINES = 30;

  /** Creates the extension; called by JUnit. */
  public RedisExtension() {}

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return Fixture.of(parameter.getParameter().getType()).isPresent();
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    return Fixture.of(parameter.getParameter().getType())
        .map(fixture -> start(fixture, context))
        .orElseThrow();
  }

  @Override
  public void beforeEach(ExtensionContext context) {
    Fixture.ALL.forEach(fixture -> reset(fixture, context));
  }

  @Override
  public void testFailed(ExtensionContext context, @Nullable Throwable cause) {
    Fixture.ALL.forEach(fixture -> showLogs(fixture, context));
  }

  @Override
  public void afterAll(ExtensionContext context) {
    if (context.getExecutionException().isPresent()) {
      Fixture.ALL.forEach(fixture -> showLogs(fixture, context));
    }
  }

  @SuppressWarnings("deprecation") // JUnit 5 lacks the replacement, computeIfAbsent
  private static <T extends AutoCloseable> T start(Fixture<T> fixture, ExtensionContext context) {
    RedisSetup setup =
        AnnotationSupport.findAnnotation(
                outermostClass(context).getRequiredTestClass(), RedisSetup.class)
            .orElseGet(() -> Default.class.getAnnotation(RedisSetup.class));
    return Objects.requireNonNull(
        store(context)
            .getOrComputeIfAbsent(
                fixture.type(),
                key -> closedAfterClass(fixture.start().apply(setup), context),
                fixture.type()));
  }

  /** Before 5.13, JUnit closes a stored value only if it is a CloseableResource. */
  private static <T extends AutoCloseable> T closedAfterClass(T servers, ExtensionContext context) {
    store(context).put(servers, new Cleanup(servers));
    return servers;
  }

  private static <T extends AutoCloseable> void reset(
      Fixture<T> fixture, ExtensionContext context) {
    started(fixture, context).ifPresent(fixture.reset());
  }

  private static <T extends AutoCloseable> void showLogs(
      Fixture<T> fixture, ExtensionContext context) {
    started(fixture, context).map(fixture.servers()).stream()
        .flatMap(List::stream)
        .forEach(server -> showLog(server, context));
  }

  private static <T extends AutoCloseable> Optional<T> started(
      Fixture<T> fixture, ExtensionContext context) {
    return Optional.ofNullable(store(context).get(fixture.type(), fixture.type()));
  }

  private static Store store(ExtensionContext context) {
    return outermostClass(context).getStore(NAMESPACE);
  }

  private static ExtensionContext outermostClass(ExtensionContext context) {
    return context
        .getParent()
        .filter(parent -> parent.getTestClass().isPresent())
        .map(RedisExtension::outermostClass)
        .orElse(context);
  }

  private static void showLog(RedisServer server, ExtensionContext context) {
    Path file = server.keepLog();
    List<String> lines = server.log().lines().toList();
    List<String> tail = lines.subList(Math.max(0, lines.size() - LOG_LINES), lines.size());
    System.err.printf(
        Locale.ROOT,
        "%s failed. End of the log of Redis on port %d, all of it in %s:%n%s%n",
        context.getDisplayName(),
        server.port(),
        file,
        String.join("\n", tail));
  }

  @SuppressWarnings({"deprecation", "try"})
  private record Cleanup(AutoCloseable servers) implements Store.CloseableResource, AutoCloseable {
    @Override
    public void close() throws Exception {
      servers.close();
    }
  }

  @RedisSetup
  private static final class Default {}
}
