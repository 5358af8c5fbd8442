// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Prevents or reports calls that reach a bean without its locking proxy. */
@Configuration(proxyBeanMethods = false)
final class ProxyBypassConfiguration {

  @Bean
  static EarlyProxies monolockEarlyProxies() {
    return new EarlyProxies();
  }

  @Bean
  static EarlyProxies.Last monolockEarlyProxiesLast(EarlyProxies monolockEarlyProxies) {
    return new EarlyProxies.Last(monolockEarlyProxies);
  }

  @Bean(UnproxiedBeans.BEAN_NAME)
  static UnproxiedBeans monolockUnproxiedBeans() {
    return new UnproxiedBeans();
  }
}
