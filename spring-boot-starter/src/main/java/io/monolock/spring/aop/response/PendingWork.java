// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.response;

import java.util.concurrent.Future;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.reactivestreams.Processor;
import org.reactivestreams.Publisher;
import reactor.core.Fuseable;
import reactor.core.Scannable;
import reactor.core.publisher.ConnectableFlux;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/**
 * Tells a body that still has work to do from one that holds existing values or relays events. It
 * never subscribes, and it accepts what it cannot judge. The implementations of Mono, Flux and Flow
 * are not public, so they are recognized by name.
 */
public final class PendingWork {

  private static final String FLOW = "kotlinx.coroutines.flow.";
  private static final String STREAMING_BODY =
      "org.springframework.web.servlet.mvc.method.annotation.StreamingResponseBody";

  /** Sources of existing values. A cached or shared Mono may have run already. */
  private static final Pattern FINISHED =
      Pattern.compile(
          "FluxArray|FluxRange|FluxIterable|MonoCache.*|NextProcessor|Sink.*"
              + "|EmptyFlow|FlowKt__BuildersKt\\$.*");

  /** Operators that add no work to their parent, including those that Reactor's hooks insert. */
  private static final Pattern PASSIVE =
      Pattern.compile(
          "(Mono|Flux)(.*OnAssembly|Lift.*|Source.*|FromPublisher|Hide|Name.*|Log.*|ContextWrite.*"
              + "|PublishOn|SubscribeOn(Value)?|Timeout|Take|TakeFuseable|LimitRequest|Skip"
              + "|CollectList)");

  /** Wrappers that add no work to a value in one of their fields. */
  private static final Pattern ADAPTER =
      Pattern.compile(
          "MonoCompletionStage|FluxCallable|PublisherAsFlow|FlowAsFlux|ChannelFlowOperatorImpl");

  /** Operators that keep their sources in an array, instead of having a parent. */
  private static final Pattern COMBINING = Pattern.compile("FluxConcatArray|FluxMerge");

  private static final Pattern OTHER_LIBRARY = Pattern.compile("io\\.(reactivex|smallrye)\\.");

  private PendingWork() {}

  /** Returns whether work would continue while this body is written. */
  public static boolean isIn(Object body) {
    if (body instanceof Mono || body instanceof Flux || is(body.getClass(), FLOW + "Flow")) {
      return !isFinished(body) && !mayRelayEvents(body);
    }
    if (body instanceof Publisher) {
      // A driver's publisher runs its query. Other reactive libraries also have finished sources.
      return !(body instanceof Processor
          || OTHER_LIBRARY.matcher(body.getClass().getName()).lookingAt());
    }
    return body instanceof Future<?> future
        ? !future.isDone()
        : is(body.getClass(), STREAMING_BODY);
  }

  private static boolean isFinished(Object source) {
    String name = libraryNameOf(source);
    if (ADAPTER.matcher(name).matches()) {
      return Fields.valuesOf(source).noneMatch(PendingWork::isIn);
    }
    if (COMBINING.matcher(name).matches()) {
      return sourcesOf(source).noneMatch(PendingWork::isIn);
    }
    if (PASSIVE.matcher(name).matches()) {
      Object parent = Scannable.from(source).scanUnsafe(Scannable.Attr.PARENT);
      return parent == null || !isIn(parent);
    }
    return source instanceof Fuseable.ScalarCallable || FINISHED.matcher(name).matches();
  }

  /** The producer of a hot stream runs independently of the response. */
  private static boolean mayRelayEvents(Object source) {
    if (!is(source.getClass(), FLOW + "Flow")) {
      return Stream.concat(Stream.of(source), Scannable.from(source).parents())
          .anyMatch(
              step ->
                  step instanceof Sinks.Many
                      || step instanceof ConnectableFlux
                      || sourcesOf(step).anyMatch(PendingWork::mayRelayEvents));
    }
    String name = libraryNameOf(source);
    if (is(source.getClass(), FLOW + "SharedFlow") || name.equals("ChannelAsFlow")) {
      return true;
    }
    // An operator keeps its upstream in a field, and may be inlined into the application's class.
    boolean isLibrarys = !name.isEmpty() || source.getClass().getName().contains("$inlined$");
    return !name.equals("SafeFlow")
        && (!isLibrarys
            || !Fields.READABLE
            || Fields.valuesOf(source).anyMatch(PendingWork::mayRelayEvents));
  }

  private static Stream<Object> sourcesOf(Object operator) {
    return Stream.of(operator)
        .filter(any -> COMBINING.matcher(libraryNameOf(operator)).matches())
        .flatMap(Fields::valuesOf)
        .flatMap(
            field ->
                field instanceof Publisher<?>[] all
                    ? Stream.<Object>of((Object[]) all)
                    : Stream.empty());
  }

  /** Returns the class name without its package, or nothing for a class of another library. */
  private static String libraryNameOf(Object value) {
    String name = value.getClass().getName();
    return name.startsWith("reactor.core.") || name.startsWith("kotlinx.coroutines.")
        ? name.substring(name.lastIndexOf('.') + 1)
        : "";
  }

  private static boolean is(Class<?> type, String name) {
    return type.getName().equals(name)
        || Stream.concat(Stream.ofNullable(type.getSuperclass()), Stream.of(type.getInterfaces()))
            .anyMatch(parent -> is(parent, name));
  }
}
