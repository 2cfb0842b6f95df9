<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- For commands: warnings go to standard error, because standard output belongs to the command. -->
<configuration>
  <appender name="stderr" class="ch.qos.logback.core.ConsoleAppender">
    <target>System.err</target>
    <encoder>
      <pattern>%level %logger{0}: %msg%replace( %X){"^ $", ""}%n</pattern>
    </encoder>
  </appender>
  <!-- They warn at each start and end of a restore into a cluster, of nothing that is wrong. -->
  <logger name="org.apache.bookkeeper.client.BookKeeper" level="error"/>
  <logger name="org.apache.bookkeeper.client.RackawareEnsemblePlacementPolicyImpl" level="error"/>
  <!-- It can take the end of a command for an expired session. A restore that really loses its session says so itself. -->
  <logger name="org.apache.pulsar.metadata.impl.ZKSessionWatcher" level="off"/>
  <root level="warn">
    <appender-ref ref="stderr"/>
  </root>
</configuration>
