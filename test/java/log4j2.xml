<?xml version="1.0" encoding="UTF-8"?>
<!-- Java tools log to standard error at WARN and above. The system property odradek.level overrides the level. -->
<Configuration status="error">
  <Properties>
    <Property name="level">${sys:odradek.level:-warn}</Property>
  </Properties>
  <Appenders>
    <Console name="stderr" target="SYSTEM_ERR">
      <PatternLayout pattern="%d{HH:mm:ss.SSS} %-5p %c{1}: %m%n"/>
    </Console>
  </Appenders>
  <Loggers>
    <Root level="${level}">
      <AppenderRef ref="stderr"/>
    </Root>
  </Loggers>
</Configuration>
