<configuration>
  <appender name="console" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} [%thread] %-5level %logger{30} - %msg%n</pattern>
    </encoder>
  </appender>
  <!-- tests of what fails the start -->
  <logger name="org.springframework.context.annotation" level="ERROR"/>
  <!-- logs the connection target -->
  <logger name="io.monolock.spring.redis" level="INFO"/>
  <root level="WARN">
    <appender-ref ref="console"/>
  </root>
</configuration>
