// SPDX-License-Identifier: Apache-2.0
package org.example.billing;

import org.slf4j.LoggerFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.scheduling.annotation.EnableScheduling;

@SpringBootApplication
@EnableScheduling
public class BillingApplication {

  public static void main(String[] args) {
    var environment = SpringApplication.run(BillingApplication.class, args).getEnvironment();
    LoggerFactory.getLogger(BillingApplication.class)
        .info(
            environment.resolvePlaceholders(
                "Serving http://${server.address}:${local.server.port}"));
  }
}
