// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static java.util.Objects.requireNonNull;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SslVerifyMode;
import io.lettuce.core.resource.ClientResources;
import io.monolock.redis.support.RedisUrl;
import java.lang.reflect.Method;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.ssl.NoSuchSslBundleException;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Reads Spring Boot's Redis connection details, which come from {@code spring.data.redis.*}, a
 * service connection or an application bean.
 *
 * <p>The details are a public interface whose name differs between Spring Boot 3.5 and 4, so their
 * getters are called by name.
 */
final class BootSettings {

  static final List<String> DETAILS_TYPES =
      List.of(
          "org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails",
          "org.springframework.boot.autoconfigure.data.redis.RedisConnectionDetails");

  /** The nested types that describe a topology, in Spring Boot's order of precedence. */
  static final List<String> TOPOLOGIES =
      List.of("Sentinel", "Cluster", "MasterReplica", "Standalone");

  static final String DESCRIPTION = "spring.data.redis.* or the connection details bean";

  private static final String PREFIX = "spring.data.redis.";
  private static final List<String> ADDRESS_PROPERTIES =
      List.of("url", "host", "port", "sentinel.nodes", "cluster.nodes", "masterreplica.nodes");

  private final ListableBeanFactory beans;
  private final Binder properties;
  private final @Nullable Class<?> detailsType;
  private @Nullable Object detailsBean;

  BootSettings(ListableBeanFactory beans, Environment environment) {
    this.beans = beans;
    this.properties = Binder.get(environment);
    ClassLoader loader = BootSettings.class.getClassLoader();
    this.detailsType =
        DETAILS_TYPES.stream()
            .filter(name -> ClassUtils.isPresent(name, loader))
            .findFirst()
            .map(name -> ClassUtils.resolveClassName(name, loader))
            .orElse(null);
  }

  /** Returns whether the details have an address that the application has set. */
  boolean hasExplicitAddress() {
    Getters details = details();
    return details != null && isExplicit(details.target().getClass());
  }

  /** A container's details are constant, and reading them would restart a stopped container. */
  boolean mayChange() {
    Getters details = details();
    return details != null && !details.target().getClass().getName().contains(".testcontainers.");
  }

  /** Predicts {@link #hasExplicitAddress} from the bean definitions, without creating beans. */
  boolean definesExplicitAddress() {
    return detailsType != null
        && Stream.of(
                BeanFactoryUtils.beanNamesForTypeIncludingAncestors(
                    beans, detailsType, true, false))
            .map(name -> beans.getType(name, false))
            .anyMatch(type -> type != null && isExplicit(type));
  }

  /** Only Spring Boot's own details, which read the properties, have a default address. */
  private boolean isExplicit(Class<?> implementation) {
    Class<?> type = requireNonNull(detailsType);
    String ofProperties = type.getPackageName() + ".Properties" + type.getSimpleName();
    return !ClassUtils.getUserClass(implementation).getName().equals(ofProperties)
        || ADDRESS_PROPERTIES.stream()
            .anyMatch(name -> properties.bind(PREFIX + name, String[].class).isBound());
  }

  @Nullable SslBundle sslBundle() {
    Getters details = details();
    if (details == null) {
      return null;
    }
    // Spring Boot 3.5 has a bundle per topology.
    Getters owner = details.has("SslBundle") ? details : topology(details);
    return owner == null ? null : (SslBundle) owner.find("SslBundle");
  }

  /** The details do not have this setting. Without the host name, the certificate still counts. */
  SslVerifyMode verifyMode() {
    return properties.bind(PREFIX + "ssl.verify-hostname", Boolean.class).orElseGet(() -> true)
        ? SslVerifyMode.FULL
        : SslVerifyMode.CA;
  }

  /** Translates the details to Lettuce, with TLS if either they or the caller require it. */
  RedisAccess access(boolean requireTls) {
    Getters details = details();
    // Read first, so that a concurrent refresh cannot pair new credentials with the old address.
    RedisURI login = new RedisURI();
    if (details != null) {
      authenticate(login, details);
    }
    Getters topology = details == null ? null : topology(details);
    if (details == null || topology == null) {
      throw RedisAccess.unsupported("Spring Boot's connection details do not name one server");
    }
    SslBundle bundle = sslBundle();
    ClientOptions.Builder options = ClientOptions.builder();
    if (bundle != null) {
      options.sslOptions(Tls.builder(bundle).build());
    }
    // The details do not reflect the URL's scheme.
    String url = url();
    List<RedisURI> uris = addresses(topology);
    for (RedisURI uri : uris) {
      uri.setSsl(requireTls || bundle != null || url.startsWith("rediss:"));
      uri.setVerifyPeer(verifyMode());
      uri.getSentinels().forEach(sentinel -> sentinel.setVerifyPeer(verifyMode()));
      uri.setDatabase(topology.find("Database") instanceof Integer database ? database : 0);
      Login.of(login).applyTo(uri);
    }
    return topology.is("Cluster")
        ? RedisAccess.toCluster(uris, options.build(), null, null)
        : RedisAccess.toPrimary(uris, options.build(), null);
  }

  @Nullable ClientResources resources() {
    return beans.getBeanProvider(ClientResources.class).getIfUnique();
  }

  /** Fails if an address is a part of the credentials in {@code spring.data.redis.url}. */
  void checkAddress(String host, int port) {
    if (RedisUrl.isPartOfCredentials(url(), host, port)) {
      throw RedisAccess.unsupported("in spring.data.redis.url, " + RedisUrl.ENCODE_PASSWORD);
    }
  }

  private String url() {
    return properties.bind(PREFIX + "url", String.class).orElseGet(() -> "");
  }

  private @Nullable Getters details() {
    if (detailsType == null) {
      return null;
    }
    if (detailsBean == null) {
      detailsBean = beans.getBeanProvider(detailsType).getIfUnique();
    }
    return detailsBean == null ? null : new Getters(detailsBean, detailsType);
  }

  private static @Nullable Getters topology(Getters details) {
    for (String name : TOPOLOGIES) {
      Object topology = details.find(name);
      if (topology != null) {
        return new Getters(topology, nested(details.type(), name));
      }
    }
    return null;
  }

  private List<RedisURI> addresses(Getters topology) {
    if (topology.is("Standalone")) {
      return List.of(address(topology.get("Host"), topology.get("Port")));
    }
    Class<?> nodeType = nested(requireNonNull(topology.type().getDeclaringClass()), "Node");
    List<RedisURI> nodes =
        ((List<?>) topology.get("Nodes"))
            .stream()
                .map(node -> new Getters(node, nodeType))
                .map(node -> address(node.component("host"), node.component("port")))
                .toList();
    if (nodes.isEmpty()) {
      throw RedisAccess.unsupported("Spring Boot's connection details have an empty node list");
    }
    if (!topology.is("Sentinel")) {
      return nodes;
    }
    RedisURI.Builder uri = RedisURI.builder().withSentinelMasterId((String) topology.get("Master"));
    for (RedisURI sentinel : nodes) {
      authenticate(sentinel, topology);
      uri.withSentinel(sentinel);
    }
    return List.of(uri.build());
  }

  private RedisURI address(Object host, Object port) {
    checkAddress((String) host, (Integer) port);
    return RedisURI.create((String) host, (Integer) port);
  }

  private static void authenticate(RedisURI uri, Getters login) {
    Uris.authenticate(uri, (String) login.find("Username"), (String) login.find("Password"));
  }

  private static Class<?> nested(Class<?> owner, String name) {
    return ClassUtils.resolveClassName(owner.getName() + "$" + name, owner.getClassLoader());
  }

  /** An object, read through the public methods of one of Spring Boot's types. */
  private record Getters(Object target, Class<?> type) {

    boolean is(String simpleName) {
      return type.getSimpleName().equals(simpleName);
    }

    boolean has(String property) {
      return ClassUtils.hasMethod(type, "get" + property);
    }

    /** Returns null if the property is not set, or if this Spring Boot version does not have it. */
    @Nullable Object find(String property) {
      return has(property) ? call("get" + property) : null;
    }

    Object get(String property) {
      return requireNonNull(find(property), property);
    }

    Object component(String name) {
      return requireNonNull(call(name), name);
    }

    private @Nullable Object call(String name) {
      Method method = ClassUtils.getMethod(type, name);
      try {
        return ReflectionUtils.invokeMethod(method, target);
      } catch (NoSuchSslBundleException e) {
        throw e;
      } catch (RuntimeException e) {
        // The exception is left out because it may quote a URL with its password.
        throw RedisAccess.unsupported(
            "Spring Boot's connection details are invalid (%s threw %s); check spring.data.redis.*"
                .formatted(name, e.getClass().getSimpleName()));
      }
    }
  }
}
