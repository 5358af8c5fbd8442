// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import io.lettuce.core.SslOptions;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.ssl.SslBundle;

/** Converts TLS settings to Lettuce options. */
final class Tls {

  private Tls() {}

  static SslOptions.Builder builder(SslBundle bundle) {
    SslOptions.Builder options = certificates(SslOptions.builder(), bundle);
    restrict(options, bundle.getOptions().getCiphers(), bundle.getOptions().getEnabledProtocols());
    return options;
  }

  static SslOptions.Builder certificates(SslOptions.Builder options, SslBundle bundle) {
    return options
        .keyManager(bundle.getManagers().getKeyManagerFactory())
        .trustManager(bundle.getManagers().getTrustManagerFactory());
  }

  static void restrict(
      SslOptions.Builder options, String @Nullable [] ciphers, String @Nullable [] protocols) {
    if (ciphers != null) {
      options.cipherSuites(ciphers);
    }
    if (protocols != null) {
      options.protocols(protocols);
    }
  }
}
