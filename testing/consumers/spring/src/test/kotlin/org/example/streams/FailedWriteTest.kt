// SPDX-License-Identifier: Apache-2.0
package org.example.streams

import io.monolock.LockOptions
import io.monolock.ReactiveLocker
import io.monolock.coroutines.SuspendingLocker
import io.monolock.coroutines.withLock
import io.monolock.spring.Locked
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.reactive.asFlow
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.assertThatThrownBy
import org.awaitility.Awaitility.await
import org.junit.jupiter.api.AfterAll
import org.junit.jupiter.api.BeforeAll
import org.junit.jupiter.api.BeforeEach
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.TestInstance
import org.junit.jupiter.api.Timeout
import org.junit.jupiter.api.io.TempDir
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.MethodSource
import org.springframework.beans.factory.annotation.Autowired
import org.springframework.beans.factory.annotation.Value
import org.springframework.boot.SpringBootConfiguration
import org.springframework.boot.autoconfigure.EnableAutoConfiguration
import org.springframework.boot.builder.SpringApplicationBuilder
import org.springframework.boot.test.context.SpringBootTest
import org.springframework.context.annotation.Bean
import org.springframework.context.annotation.Import
import org.springframework.core.Ordered
import org.springframework.core.annotation.Order
import org.springframework.core.io.FileSystemResource
import org.springframework.core.io.buffer.DataBuffer
import org.springframework.core.io.buffer.NettyDataBuffer
import org.springframework.http.ResponseCookie
import org.springframework.http.ResponseEntity
import org.springframework.http.ZeroCopyHttpOutputMessage
import org.springframework.http.client.ReactorResourceFactory
import org.springframework.http.server.reactive.AbstractServerHttpResponse
import org.springframework.http.server.reactive.HttpHandler
import org.springframework.http.server.reactive.ReactorHttpHandlerAdapter
import org.springframework.http.server.reactive.ServerHttpResponse
import org.springframework.http.server.reactive.ServerHttpResponseDecorator
import org.springframework.test.web.reactive.server.HttpHandlerConnector
import org.springframework.web.bind.annotation.ExceptionHandler
import org.springframework.web.bind.annotation.GetMapping
import org.springframework.web.bind.annotation.RequestParam
import org.springframework.web.bind.annotation.RestController
import org.springframework.web.reactive.function.client.WebClient
import org.springframework.web.reactive.function.server.RouterFunction
import org.springframework.web.reactive.function.server.RouterFunctions
import org.springframework.web.reactive.function.server.ServerResponse
import org.springframework.web.reactive.socket.client.ReactorNettyWebSocketClient
import org.springframework.web.reactive.socket.server.support.HandshakeWebSocketService
import org.springframework.web.reactive.socket.server.upgrade.ReactorNettyRequestUpgradeStrategy
import org.springframework.web.server.ServerWebExchange
import org.springframework.web.server.WebExceptionHandler
import org.springframework.web.server.WebFilter
import org.springframework.web.server.adapter.HttpWebHandlerAdapter
import reactor.core.publisher.Flux
import reactor.core.publisher.Mono
import reactor.core.publisher.Sinks
import reactor.netty.DisposableServer
import reactor.netty.http.server.HttpServer
import reactor.netty.http.server.HttpServerResponse
import java.io.IOException
import java.net.Socket
import java.net.URI
import java.net.http.HttpClient
import java.net.http.HttpRequest
import java.net.http.HttpResponse
import java.nio.file.Files
import java.nio.file.Path
import java.time.Duration
import java.util.concurrent.CompletableFuture
import java.util.concurrent.ConcurrentLinkedQueue

/** Locked response bodies whose first write fails, which older versions of Spring do not cancel. */
@SpringBootTest(
  classes = [FailedWriteTest.App::class],
  webEnvironment = SpringBootTest.WebEnvironment.RANDOM_PORT,
  properties = ["monolock.store=memory", "monolock.web.enabled=false", "server.address=127.0.0.1"],
)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
class FailedWriteTest {
  /** The bodies, and what they have observed. */
  class Bodies(
    private val locker: ReactiveLocker,
  ) {
    val started = ConcurrentLinkedQueue<String>()
    val buffers = ConcurrentLinkedQueue<DataBuffer>()
    val end: Sinks.Empty<String> = Sinks.empty()

    /** Emits one element, whose write fails as the request asks, and never ends. */
    fun endless(exchange: ServerWebExchange): Flux<String> =
      Flux.create { sink ->
        started.add(exchange.request.path.value())
        if (exchange.request.queryParams.containsKey("disconnect")) {
          // Netty reports the closed channel in a later task, so the write fails before any cancellation.
          ServerHttpResponseDecorator
            .getNativeResponse<HttpServerResponse>(
              exchange.response,
            ).withConnection {
              it.channel().eventLoop().execute {
                it.channel().close()
                sink.next("first")
              }
            }
        } else {
          exchange.response.beforeCommit { Mono.error(IOException("the commit fails")) }
          sink.next("first")
        }
      }

    fun locked(exchange: ServerWebExchange): Flux<String> =
      locker.withLockMany(KEY, endless(exchange))

    fun lockedBuffers(exchange: ServerWebExchange): Flux<DataBuffer> =
      locked(exchange)
        .map {
          exchange.response
            .bufferFactory()
            .allocateBuffer(8)
            .write(it.toByteArray())
        }.doOnNext { buffers.add(it) }

    fun lockedUntilEnd(exchange: ServerWebExchange): Flux<String> =
      locker.withLockMany(KEY, LockOptions.of(Duration.ofHours(1)).finishOnCancel(true)) {
        endless(exchange).takeUntilOther(end.asMono())
      }
  }

  @RestController
  open class Endpoints(
    private val bodies: Bodies,
    private val locker: SuspendingLocker,
  ) {
    @GetMapping("/events", produces = ["text/event-stream"])
    @Locked(key = KEY)
    open fun events(exchange: ServerWebExchange): Flux<String> = bodies.endless(exchange)

    @GetMapping("/rows", produces = ["application/json"])
    @Locked(key = KEY)
    open fun rows(exchange: ServerWebExchange): Flux<Int> =
      bodies.endless(exchange).map { it.length }

    @GetMapping("/flow", produces = ["text/event-stream"])
    open fun flow(exchange: ServerWebExchange): Flow<String> =
      bodies.endless(exchange).asFlow().withLock(locker, KEY)

    @GetMapping("/entity")
    open fun entity(exchange: ServerWebExchange): ResponseEntity<Flux<String>> =
      ResponseEntity.ok(bodies.locked(exchange))

    @GetMapping("/inner")
    open fun inner(exchange: ServerWebExchange): Mono<Void> =
      exchange.response.writeAndFlushWith(Mono.just(bodies.lockedBuffers(exchange)))

    @GetMapping("/handled")
    open fun handled(): String = throw UnsupportedOperationException()

    @ExceptionHandler(UnsupportedOperationException::class)
    open fun onError(exchange: ServerWebExchange): Flux<String> = bodies.locked(exchange)

    @GetMapping("/finish")
    open fun finish(exchange: ServerWebExchange): Flux<String> = bodies.lockedUntilEnd(exchange)

    @GetMapping("/complete")
    @Locked(key = KEY, waitAtMost = "30s")
    open fun complete(response: ServerHttpResponse): Flux<String> {
      response.setRawStatusCode(299)
      response.addCookie(ResponseCookie.from("seen", "yes").build())
      return Flux.deferContextual { Flux.just("for ", it.get<String>("user")) }
    }

    @GetMapping("/zero-copy")
    open fun zeroCopy(response: ServerHttpResponse): String =
      (response is ZeroCopyHttpOutputMessage).toString()

    @GetMapping("/broken")
    open fun broken(): Flux<String> =
      Flux
        .just(
          "first",
        ).concatWith(Mono.delay(Duration.ZERO).then(Mono.error(IllegalStateException())))

    @GetMapping("/native")
    open fun nativeResponse(response: ServerHttpResponse): String =
      ((response as AbstractServerHttpResponse).getNativeResponse<Any>() is HttpServerResponse)
        .toString()

    @GetMapping("/file")
    open fun file(
      @RequestParam("path") path: String,
    ) = FileSystemResource(path)

    @GetMapping("/socket")
    open fun socket(exchange: ServerWebExchange): Mono<Void> =
      HandshakeWebSocketService(ReactorNettyRequestUpgradeStrategy())
        .handleRequest(exchange) { it.send(Mono.just(it.textMessage("hello"))) }
  }

  @SpringBootConfiguration(proxyBeanMethods = false)
  @EnableAutoConfiguration
  @Import(Bodies::class, Endpoints::class)
  class App {
    /** Closing another application would stop the global event loops. */
    @Bean
    fun loops() =
      ReactorResourceFactory().apply {
        isUseGlobalResources = false
        setShutdownQuietPeriod(Duration.ZERO)
      }

    /**
     * With coroutines 1.11.0, any flow that changes threads can close the request's observation
     * scope on the wrong thread. That fails an assertion in Micrometer, with or without a lock.
     */
    @Bean
    fun flowWithoutObservation() =
      WebFilter { exchange, chain ->
        val isFlow = exchange.request.path.value() == "/flow"
        val rest = chain.filter(exchange)
        if (isFlow) rest.contextWrite { it.delete("micrometer.observation") } else rest
      }

    @Bean
    fun functional(bodies: Bodies): RouterFunction<ServerResponse> =
      RouterFunctions
        .route()
        .GET(
          "/functional",
        ) { ServerResponse.ok().body(bodies.locked(it.exchange()), String::class.java) }
        .build()

    @Bean
    @Order(Ordered.HIGHEST_PRECEDENCE)
    fun filter(bodies: Bodies) =
      WebFilter { exchange, chain ->
        when (exchange.request.path.value()) {
          "/filter" -> exchange.response.writeWith(bodies.lockedBuffers(exchange))
          "/unhandled" -> Mono.error(NoSuchElementException())
          else -> chain.filter(exchange).contextWrite { it.put("user", "alice") }
        }
      }

    @Bean
    @Order(Ordered.HIGHEST_PRECEDENCE)
    fun errors(bodies: Bodies) =
      WebExceptionHandler { exchange, error ->
        if (error is NoSuchElementException) {
          exchange.response.writeWith(
            bodies.lockedBuffers(exchange),
          )
        } else {
          Mono.error(error)
        }
      }
  }

  @Autowired private lateinit var locker: ReactiveLocker

  @Autowired private lateinit var bodies: Bodies

  @Autowired private lateinit var handler: HttpHandler

  /** Spring Boot 3.5 starts Tomcat here, which is on the class path for other tests. */
  @Value("\${local.server.port}")
  private var bootPort = 0

  @Autowired private lateinit var loops: ReactorResourceFactory

  private lateinit var netty: DisposableServer

  private val client = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()

  @BeforeAll
  fun startNetty() {
    netty =
      HttpServer
        .create()
        .host(
          "127.0.0.1",
        ).runOn(loops.loopResources)
        .handle(ReactorHttpHandlerAdapter(handler))
        .bindNow()
  }

  @AfterAll
  fun stopNetty() = netty.disposeNow()

  @BeforeEach
  fun reset() {
    bodies.started.clear()
    bodies.buffers.clear()
    locker.forceRelease(KEY).block()
  }

  fun handlers() =
    listOf(
      "/events",
      "/rows",
      "/flow",
      "/entity",
      "/functional",
      "/handled",
      "/filter",
      "/unhandled",
    )

  @ParameterizedTest
  @MethodSource("handlers")
  fun disconnectAtFirstElementReleasesLock(path: String) {
    disconnect(path)

    awaitRelease(path)
    assertThat(bodies.buffers).allMatch { (it as NettyDataBuffer).nativeBuffer.refCnt() == 0 }
  }

  @Test
  fun disconnectAtFirstElementOfInnerPublisherReleasesLock() {
    disconnect("/inner")

    awaitRelease("/inner")
  }

  @ParameterizedTest
  @MethodSource("handlers")
  fun failedCommitReleasesLockAndIsReportedToClient(path: String) {
    assertThat(get(path).statusCode()).isEqualTo(500)

    awaitRelease(path)
  }

  @Test
  fun finishOnCancelKeepsLockUntilBodyEnds() {
    assertThat(get("/finish").statusCode()).isEqualTo(500)
    assertThat(isHeld()).isTrue()

    bodies.end.tryEmitEmpty()
    awaitRelease("/finish")
  }

  @Test
  fun completeResponseHasItsStatusCookiesAndContext() {
    for (port in listOf(netty.port(), bootPort)) {
      val response = get("/complete", port)

      assertThat(response.statusCode()).isEqualTo(299)
      assertThat(response.headers().allValues("Set-Cookie")).containsExactly("seen=yes")
      assertThat(response.body()).isEqualTo("for alice")
    }
  }

  @Test
  fun headRequestHasNoBodyAndLeavesNoLock() {
    val head =
      request(
        "/complete",
        netty.port(),
      ).method("HEAD", HttpRequest.BodyPublishers.noBody())

    val response = client.send(head.build(), HttpResponse.BodyHandlers.ofString())

    assertThat(response.statusCode()).isEqualTo(299)
    assertThat(response.body()).isEmpty()
    await().atMost(LIMIT).until { !isHeld() }
  }

  @Test
  fun failedBodyDoesNotLookComplete() {
    assertThatThrownBy { get("/broken") }.isInstanceOf(IOException::class.java)
  }

  /** The mock server completes the write before its client reads the body. */
  @Test
  fun mockServerDeliversWholeBody() {
    assertThat(getFromMock("/complete")).isEqualTo("for alice")
  }

  @Test
  fun responseOffersZeroCopyOnlyIfServerDoes(
    @TempDir folder: Path,
  ) {
    val file = Files.writeString(folder.resolve("report.txt"), "report")

    assertThat(get("/zero-copy").body()).isEqualTo("true")
    assertThat(getFromMock("/zero-copy")).isEqualTo("false")
    assertThat(get("/file?path=$file").body()).isEqualTo("report")
    assertThat(get("/file?path=$file", bootPort).body()).isEqualTo("report")
  }

  @Test
  fun responseCanBeCastToReachNativeResponse() {
    assertThat(get("/native").body()).isEqualTo("true")
  }

  @Test
  fun webSocketDeliversMessages() {
    val message = CompletableFuture<String>()

    ReactorNettyWebSocketClient()
      .execute(URI("ws://127.0.0.1:${netty.port()}/socket")) { session ->
        session.receive().doOnNext { message.complete(it.payloadAsText) }.then()
      }.block(LIMIT)

    assertThat(message).isCompletedWithValue("hello")
  }

  @Test
  fun handlerIsWrapped() {
    assertThat(handler).isNotInstanceOf(HttpWebHandlerAdapter::class.java)
  }

  @Test
  fun propertyLeavesHandlerUnwrapped() {
    SpringApplicationBuilder(App::class.java)
      .run(
        "--monolock.store=memory",
        "--server.address=127.0.0.1",
        "--server.port=0",
        "--monolock.web.cancel-on-write-error=false",
      ).use {
        assertThat(
          it.getBean(HttpHandler::class.java),
        ).isInstanceOf(HttpWebHandlerAdapter::class.java)
      }
  }

  private fun request(
    path: String,
    port: Int,
  ) = HttpRequest.newBuilder(URI("http://127.0.0.1:$port$path")).timeout(LIMIT)

  private fun get(
    path: String,
    port: Int = netty.port(),
  ) = client.send(request(path, port).build(), HttpResponse.BodyHandlers.ofString())

  private fun getFromMock(path: String) =
    WebClient
      .builder()
      .clientConnector(
        HttpHandlerConnector(handler),
      ).build()
      .get()
      .uri(path)
      .retrieve()
      .bodyToMono(String::class.java)
      .block(LIMIT)

  /** Uses a socket, because an HTTP client would repeat the request. */
  private fun disconnect(path: String) =
    Socket("127.0.0.1", netty.port()).use {
      it.getOutputStream().write(
        "GET $path?disconnect HTTP/1.1\r\nHost: localhost\r\n\r\n".toByteArray(),
      )
      it.getInputStream().readAllBytes()
    }

  private fun isHeld() = locker.inspect(KEY).hasElement().block()!!

  private fun awaitRelease(path: String) {
    assertThat(bodies.started).containsExactly(path)
    await().atMost(LIMIT).until { !isHeld() }
  }

  private companion object {
    const val KEY = "stream"
    val LIMIT: Duration = Duration.ofSeconds(30)
  }
}
