// SPDX-License-Identifier: Apache-2.0
package org.example.ledger

import io.r2dbc.spi.ConnectionFactories
import jakarta.persistence.EntityManagerFactory
import org.springframework.boot.autoconfigure.SpringBootApplication
import org.springframework.cache.annotation.EnableCaching
import org.springframework.context.annotation.Bean
import org.springframework.context.annotation.EnableAspectJAutoProxy
import org.springframework.core.env.Environment
import org.springframework.orm.jpa.JpaTransactionManager
import org.springframework.r2dbc.connection.R2dbcTransactionManager
import org.springframework.r2dbc.core.DatabaseClient
import org.springframework.retry.annotation.EnableRetry
import org.springframework.security.config.annotation.method.configuration.EnableMethodSecurity

@SpringBootApplication(
  proxyBeanMethods = false,
  // With a ConnectionFactory bean, Spring Boot would configure no DataSource.
  excludeName = ["org.springframework.boot.autoconfigure.r2dbc.R2dbcAutoConfiguration"],
)
@EnableAspectJAutoProxy(exposeProxy = true)
@EnableCaching
@EnableMethodSecurity
@EnableRetry
class LedgerApplication(
  environment: Environment,
) {
  private val connections =
    ConnectionFactories.get("r2dbc:h2:mem://sa@/${environment.getProperty("database")}")

  @Bean
  fun database() = DatabaseClient.create(connections)

  @Bean
  fun r2dbc() = R2dbcTransactionManager(connections)

  @Bean
  fun jpa(entities: EntityManagerFactory) = JpaTransactionManager(entities)
}
