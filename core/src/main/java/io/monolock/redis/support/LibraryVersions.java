// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import java.lang.module.ModuleDescriptor;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/** Names the versions of Lettuce and Netty in use, without reading a file. */
final class LibraryVersions {
  /** One class from each Netty artifact, because a build can mix their versions. */
  private static final List<String> NETTY =
      List.of(
          "io.netty.util.Version",
          "io.netty.buffer.ByteBufAllocator",
          "io.netty.channel.Channel",
          "io.netty.resolver.AddressResolver",
          "io.netty.handler.ssl.SslProvider");

  private LibraryVersions() {}

  static String describe() {
    return "Lettuce %s with Netty %s"
        .formatted(
            of("io.lettuce.core.RedisException"),
            NETTY.stream()
                .map(LibraryVersions::of)
                .distinct()
                .collect(Collectors.joining(" and ")));
  }

  private static String of(String className) {
    try {
      Class<?> type = Class.forName(className, false, LibraryVersions.class.getClassLoader());
      return Optional.ofNullable(type.getModule().getDescriptor())
          .flatMap(ModuleDescriptor::rawVersion)
          .or(() -> Optional.ofNullable(type.getPackage().getImplementationVersion()))
          .orElse("(unknown version)");
    } catch (ClassNotFoundException | LinkageError e) {
      return "(missing classes)";
    }
  }
}
