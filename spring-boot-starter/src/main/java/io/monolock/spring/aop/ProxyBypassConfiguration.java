// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Prevents or reports calls that reach a bean without its locking proxy. */
@Configuration(proxyBeanMethods = false)
final class ProxyBypassConfiguration {

  @Bean(EarlyProxies.BEAN_NAME)
  static EarlyProxies monolockEarlyProxies() {
    return new EarlyProxies();
  }

  @Bean
  static EarlyProxies.Last monolockEarlyProxiesLast() {
    return new EarlyProxies.Last();
  }

  @Bean(UnproxiedBeans.BEAN_NAME)
  static UnproxiedBeans monolockUnproxiedBeans() {
    return new UnproxiedBeans();
  }
}
