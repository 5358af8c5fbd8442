// SPDX-License-Identifier: Apache-2.0
package io.monolock.recipes.graphql;

import static graphql.execution.instrumentation.dataloader.DataLoaderDispatchingContextKeys.ENABLE_DATA_LOADER_CHAINING;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.spring.Locked;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.dataloader.DataLoader;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.graphql.autoconfigure.GraphQlSourceBuilderCustomizer;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.core.io.ByteArrayResource;
import org.springframework.graphql.ExecutionGraphQlService;
import org.springframework.graphql.data.method.annotation.Argument;
import org.springframework.graphql.data.method.annotation.MutationMapping;
import org.springframework.graphql.execution.BatchLoaderRegistry;
import org.springframework.graphql.support.DefaultExecutionGraphQlRequest;
import org.springframework.stereotype.Controller;
import reactor.core.publisher.Flux;

@Tag("thorough")
class DataLoaderTest {

  private static final String SCHEMA =
      "type Query { version: Int } type Mutation { ship(id: Int!): String }";

  @Controller
  static class Shipments {
    Shipments(BatchLoaderRegistry registry) {
      registry
          .forTypePair(Integer.class, String.class)
          .registerBatchLoader(
              (ids, environment) -> Flux.fromIterable(ids).map("parcel %d"::formatted));
    }

    @MutationMapping
    @Locked(keys = "'order:' + #id")
    public CompletableFuture<String> ship(@Argument int id, DataLoader<Integer, String> parcels) {
      return parcels.load(id);
    }
  }

  @EnableAutoConfiguration
  @Import(Shipments.class)
  static class App {
    @Bean
    GraphQlSourceBuilderCustomizer schema() {
      return source -> source.schemaResources(new ByteArrayResource(SCHEMA.getBytes(UTF_8)));
    }
  }

  @Test
  void loadInLockedFutureIsDispatchedWithChaining() {
    var request =
        new DefaultExecutionGraphQlRequest(
            "mutation { ship(id: 42) }", null, null, null, "1", null);
    request.configureExecutionInput(
        (input, builder) ->
            builder.graphQLContext(Map.of(ENABLE_DATA_LOADER_CHAINING, true)).build());

    try (var context =
        new SpringApplicationBuilder(App.class).properties("monolock.store=memory").run()) {
      Object data =
          context
              .getBean(ExecutionGraphQlService.class)
              .execute(request)
              .block(Duration.ofSeconds(30))
              .getData();

      assertThat(data).isEqualTo(Map.of("ship", "parcel 42"));
    }
  }
}
