// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Registers the checks. The configuration of the lock advice imports it. */
@Configuration(proxyBeanMethods = false)
public final class ChecksConfiguration {

  /** Created by Spring. */
  ChecksConfiguration() {}

  @Bean
  static CallbackCheck monolockCallbackCheck() {
    return new CallbackCheck();
  }

  @Bean(EarlyProxies.BEAN_NAME)
  static EarlyProxies monolockEarlyProxies() {
    return new EarlyProxies();
  }

  @Bean
  static EarlyProxies.Last monolockEarlyProxiesLast() {
    return new EarlyProxies.Last();
  }

  @Bean(StartupChecks.BEAN_NAME)
  static StartupChecks monolockStartupChecks() {
    return new StartupChecks();
  }
}
