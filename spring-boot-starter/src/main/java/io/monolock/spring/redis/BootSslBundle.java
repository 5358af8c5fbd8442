// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.util.ClassUtils;

/**
 * Finds the SSL bundle in Spring Boot's Redis connection details, whose type differs by version.
 */
final class BootSslBundle {

  static final String BOOT_3_DETAILS =
      "org.springframework.boot.autoconfigure.data.redis.RedisConnectionDetails";
  static final String BOOT_4_DETAILS =
      "org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails";

  /** Boot 3.5 has a bundle per topology and uses the first topology that is configured. */
  static final List<String> BOOT_3_TOPOLOGIES = List.of("Sentinel", "Cluster", "Standalone");

  private BootSslBundle() {}

  static @Nullable SslBundle find(BeanFactory beans) {
    Object details = bean(beans, BOOT_4_DETAILS);
    if (details != null) {
      return bundle(details, BOOT_4_DETAILS);
    }
    details = bean(beans, BOOT_3_DETAILS);
    if (details != null) {
      for (String name : BOOT_3_TOPOLOGIES) {
        Object topology = Reflection.call(details, load(BOOT_3_DETAILS), "get" + name);
        if (topology != null) {
          return bundle(topology, BOOT_3_DETAILS + "$" + name);
        }
      }
    }
    return null;
  }

  private static @Nullable Object bean(BeanFactory beans, String type) {
    return ClassUtils.isPresent(type, BootSslBundle.class.getClassLoader())
        ? beans.getBeanProvider(load(type)).getIfUnique()
        : null;
  }

  private static @Nullable SslBundle bundle(Object owner, String type) {
    return (SslBundle) Reflection.call(owner, load(type), "getSslBundle");
  }

  private static Class<?> load(String type) {
    return ClassUtils.resolveClassName(type, BootSslBundle.class.getClassLoader());
  }
}
