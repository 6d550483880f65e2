<configuration>
  <appender name="out" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %-5level %logger{0} - %msg%n</pattern>
    </encoder>
  </appender>
  <logger name="dev.lockstep" level="DEBUG" />
  <!-- Lettuce's handshake timer of a refused connection may fire after its threads were shut down -->
  <logger name="io.netty.util.concurrent.DefaultPromise.rejectedExecution" level="OFF" />
  <root level="WARN">
    <appender-ref ref="out" />
  </root>
</configuration>
