// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import static java.util.Objects.requireNonNull;

import java.lang.reflect.Method;
import java.nio.file.Path;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscription;
import org.springframework.aot.hint.ExecutableMode;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.core.io.buffer.DataBuffer;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpStatusCode;
import org.springframework.http.ResponseCookie;
import org.springframework.http.ZeroCopyHttpOutputMessage;
import org.springframework.http.server.reactive.AbstractServerHttpResponse;
import org.springframework.http.server.reactive.ServerHttpResponse;
import org.springframework.util.MultiValueMap;
import org.springframework.util.ReflectionUtils;
import reactor.core.publisher.Mono;

/**
 * A view of the server's response that cancels a {@link StreamedBody} if writing it fails. It never
 * signals to the writer, so a truncated body cannot appear complete.
 *
 * <p>It is not a {@code ServerHttpResponseDecorator}, because applications and libraries cast the
 * response to {@link AbstractServerHttpResponse}. The inherited final methods add a write barrier,
 * which subscribes to the body and passes on a publisher that is also its {@link Subscription}.
 * This class gives that publisher to the protected methods of the server's response. The public
 * methods would add a second barrier, and two barriers can deadlock.
 */
class CancellingResponse extends AbstractServerHttpResponse {

  private static final Method COMMIT = method("doCommit", Supplier.class);
  private static final Method WRITE = method("writeWithInternal", Publisher.class);
  private static final Method WRITE_AND_FLUSH =
      method("writeAndFlushWithInternal", Publisher.class);

  private final AbstractServerHttpResponse server;

  private CancellingResponse(AbstractServerHttpResponse server) {
    super(server.bufferFactory(), server.getHeaders());
    this.server = server;
  }

  /** Leaves a decorator as it is. The server uses one for HEAD, where no body is written. */
  static ServerHttpResponse around(ServerHttpResponse response) {
    if (!(response instanceof AbstractServerHttpResponse server)) {
      return response;
    }
    return server instanceof ZeroCopyHttpOutputMessage files
        ? new ZeroCopy(server, files)
        : new CancellingResponse(server);
  }

  @Override
  protected Mono<Void> writeWithInternal(Publisher<? extends DataBuffer> body) {
    return write(WRITE, body);
  }

  @Override
  protected Mono<Void> writeAndFlushWithInternal(
      Publisher<? extends Publisher<? extends DataBuffer>> body) {
    return write(WRITE_AND_FLUSH, body);
  }

  private Mono<Void> write(Method write, Publisher<?> body) {
    if (!(body instanceof Subscription source)) {
      return commitAndWrite(write, body); // the value of a Mono, which has already ended
    }
    return Mono.deferContextual(
        context ->
            new StreamedBody(context).write(body, source, whole -> commitAndWrite(write, whole)));
  }

  private Mono<Void> commitAndWrite(Method write, Publisher<?> body) {
    Supplier<Mono<Void>> action = () -> callServer(write, body);
    return Mono.defer(() -> callServer(COMMIT, action));
  }

  @SuppressWarnings("unchecked")
  private Mono<Void> callServer(Method method, Object argument) {
    return (Mono<Void>) requireNonNull(ReflectionUtils.invokeMethod(method, server, argument));
  }

  private static Method method(String name, Class<?> parameter) {
    Method method =
        requireNonNull(
            ReflectionUtils.findMethod(AbstractServerHttpResponse.class, name, parameter));
    ReflectionUtils.makeAccessible(method);
    return method;
  }

  // The server's response has all the state, and applies it when it commits.

  @Override
  protected Mono<Void> doCommit(@Nullable Supplier<? extends Mono<Void>> write) {
    return write == null ? server.setComplete() : write.get();
  }

  @Override
  protected void applyStatusCode() {}

  @Override
  protected void applyHeaders() {}

  @Override
  protected void applyCookies() {}

  @Override
  public boolean setStatusCode(@Nullable HttpStatusCode status) {
    return server.setStatusCode(status);
  }

  @Override
  public @Nullable HttpStatusCode getStatusCode() {
    return server.getStatusCode();
  }

  @Override
  public HttpHeaders getHeaders() {
    return server.getHeaders();
  }

  @Override
  public MultiValueMap<String, ResponseCookie> getCookies() {
    return server.getCookies();
  }

  @Override
  public void addCookie(ResponseCookie cookie) {
    server.addCookie(cookie);
  }

  @Override
  public void beforeCommit(Supplier<? extends Mono<Void>> action) {
    server.beforeCommit(action);
  }

  @Override
  public boolean isCommitted() {
    return server.isCommitted();
  }

  @Override
  @SuppressWarnings("TypeParameterUnusedInFormals") // Spring's signature
  public <T> T getNativeResponse() {
    return server.getNativeResponse();
  }

  private static final class ZeroCopy extends CancellingResponse
      implements ZeroCopyHttpOutputMessage {

    private final ZeroCopyHttpOutputMessage files;

    ZeroCopy(AbstractServerHttpResponse server, ZeroCopyHttpOutputMessage files) {
      super(server);
      this.files = files;
    }

    @Override
    public Mono<Void> writeWith(Path file, long position, long count) {
      return files.writeWith(file, position, count);
    }
  }

  /** Keeps the protected methods callable in a native image. */
  static final class Hints implements RuntimeHintsRegistrar {
    @Override
    public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
      Stream.of(COMMIT, WRITE, WRITE_AND_FLUSH)
          .forEach(method -> hints.reflection().registerMethod(method, ExecutableMode.INVOKE));
    }
  }
}
