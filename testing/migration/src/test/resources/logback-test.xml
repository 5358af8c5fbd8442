<?xml version="1.0" encoding="UTF-8"?>
<configuration>
  <appender name="console" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %level %logger{0}: %msg%n%ex{1}</pattern>
    </encoder>
  </appender>
  <!-- Lettuce warns about each attempt to reconnect during an outage. -->
  <logger name="io.lettuce" level="error"/>
  <root level="warn">
    <appender-ref ref="console"/>
  </root>
</configuration>
