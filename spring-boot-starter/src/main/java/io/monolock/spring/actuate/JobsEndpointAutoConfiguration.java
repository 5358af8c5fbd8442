// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.actuate;

import io.monolock.spring.aop.LockedAutoConfiguration;
import io.monolock.spring.jobs.ScheduledJobs;
import io.monolock.spring.properties.EndpointProperties;
import org.springframework.aot.hint.annotation.RegisterReflectionForBinding;
import org.springframework.boot.actuate.autoconfigure.endpoint.condition.ConditionalOnAvailableEndpoint;
import org.springframework.boot.actuate.endpoint.annotation.Endpoint;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;

/** Adds the {@code lockedjobs} endpoint if the application exposes it. */
@AutoConfiguration(after = LockedAutoConfiguration.class)
@ConditionalOnClass({Endpoint.class, ConditionalOnAvailableEndpoint.class})
@ConditionalOnBean(ScheduledJobs.class)
@ConditionalOnAvailableEndpoint(JobsEndpoint.class)
@EnableConfigurationProperties(EndpointProperties.class)
final class JobsEndpointAutoConfiguration {

  @Bean
  @RegisterReflectionForBinding({
    JobsEndpoint.Jobs.class,
    JobsEndpoint.State.class,
    JobsEndpoint.Invalid.class,
    LocksWebExtension.Failure.class
  })
  JobsEndpoint monolockJobsEndpoint(ScheduledJobs jobs, EndpointProperties properties) {
    return new JobsEndpoint(jobs, properties);
  }
}
