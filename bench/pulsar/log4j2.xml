<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Keeps Pulsar's log off the standard output, on which the loads print their figures. -->
<Configuration>
  <Appenders>
    <Console name="errors" target="SYSTEM_ERR"/>
  </Appenders>
  <Loggers>
    <Root level="error">
      <AppenderRef ref="errors"/>
    </Root>
  </Loggers>
</Configuration>
