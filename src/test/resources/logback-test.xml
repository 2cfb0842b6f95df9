<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The beginning of a stack trace only: tests that break disks thousands of times would print a million lines of them. -->
<configuration>
  <appender name="CONSOLE" class="ch.qos.logback.core.ConsoleAppender">
    <filter class="io.keptlog.system.harness.CommandOutput$KeepLogsOut"/>
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %5level [%15.15thread] %-40.40logger{39} : %msg%n%ex{3}</pattern>
    </encoder>
  </appender>
  <!-- What FailureLogs shows for a test that fails. -->
  <appender name="RECENT" class="ch.qos.logback.core.read.CyclicBufferAppender">
    <maxSize>40</maxSize>
  </appender>
  <!-- As in application.yaml. -->
  <logger name="org.apache.pulsar" level="WARN"/>
  <logger name="org.apache.bookkeeper" level="WARN"/>
  <logger name="org.apache.zookeeper" level="WARN"/>
  <root level="INFO">
    <appender-ref ref="CONSOLE"/>
    <appender-ref ref="RECENT"/>
  </root>
</configuration>
