// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.response;

import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.core.ResolvableType;
import org.springframework.http.HttpEntity;
import org.springframework.util.ClassUtils;
import org.springframework.web.reactive.function.server.EntityResponse;
import org.springframework.web.reactive.function.server.RenderingResponse;
import org.springframework.web.reactive.function.server.ServerResponse;

/** Looks inside Spring's HTTP responses. Each web module is optional, and has a nested class. */
public final class Responses {

  private static final boolean WEB = isPresent("org.springframework.http.HttpEntity");
  private static final boolean WEBFLUX =
      WEB && isPresent("org.springframework.web.reactive.function.server.ServerResponse");
  private static final boolean MVC =
      WEB
          && isPresent("jakarta.servlet.Servlet")
          && isPresent("org.springframework.web.servlet.function.ServerResponse");

  private Responses() {}

  /** Returns whether a value of this type can be a response whose body the type does not show. */
  public static boolean mayHideContent(ResolvableType type) {
    return (WEB && (type.toClass() == Object.class || Web.hidesBody(type)))
        || (WEBFLUX && WebFlux.isResponse(type.toClass()))
        || (MVC && Mvc.isResponse(type.toClass()));
  }

  /** Returns the values that may make up the body of a response, and none for anything else. */
  public static Stream<Object> contentOf(@Nullable Object value) {
    if (value == null) {
      return Stream.empty();
    }
    if (WEBFLUX && WebFlux.isResponse(value.getClass())) {
      return WebFlux.contentOf(value);
    }
    if (MVC && Mvc.isResponse(value.getClass())) {
      return Mvc.contentOf(value);
    }
    return WEB ? Web.contentOf(value) : Stream.empty();
  }

  private static boolean isPresent(String type) {
    return ClassUtils.isPresent(type, Responses.class.getClassLoader());
  }

  private static boolean isSprings(Object value) {
    return value.getClass().getName().startsWith("org.springframework.web.");
  }

  private static final class Web {

    static boolean hidesBody(ResolvableType type) {
      return HttpEntity.class.isAssignableFrom(type.toClass())
          && type.as(HttpEntity.class).getGeneric(0).toClass() == Object.class;
    }

    static Stream<Object> contentOf(Object value) {
      return value instanceof HttpEntity<?> entity
          ? Stream.ofNullable(entity.getBody())
          : Stream.empty();
    }
  }

  private static final class WebFlux {

    static boolean isResponse(Class<?> type) {
      return ServerResponse.class.isAssignableFrom(type);
    }

    static Stream<Object> contentOf(Object response) {
      if (response instanceof EntityResponse<?> withEntity) {
        return Stream.of(withEntity.entity());
      }
      if (response instanceof RenderingResponse view) {
        return view.model().values().stream().filter(Objects::nonNull);
      }
      // BodyInserters and build(Publisher) keep the publisher in a lambda, without an accessor.
      return Stream.of(response)
          .filter(Responses::isSprings)
          .flatMap(Fields::valuesOf)
          .filter(Responses::isSprings)
          .flatMap(Fields::valuesOf);
    }
  }

  private static final class Mvc {

    static boolean isResponse(Class<?> type) {
      return org.springframework.web.servlet.function.ServerResponse.class.isAssignableFrom(type);
    }

    static Stream<Object> contentOf(Object response) {
      if (response
          instanceof org.springframework.web.servlet.function.EntityResponse<?> withEntity) {
        return Stream.of(withEntity.entity());
      }
      // ServerResponse.async keeps its future in a field.
      return isSprings(response) ? Fields.valuesOf(response) : Stream.empty();
    }
  }
}
