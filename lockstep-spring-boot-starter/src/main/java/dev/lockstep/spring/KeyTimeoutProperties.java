package dev.lockstep.spring;

import java.time.Duration;
import java.util.Map;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The uses of Redis that fail fast. Separate from {@link LockstepProperties}, whose components are released.
 *
 * @param keyTimeout How long a call may take whose first key begins with a prefix, if less than lockstep.timeout. The prefix stands in
 *     brackets, as in lockstep.key-timeout.[request_rate_limiter]=300ms.
 */
@ConfigurationProperties("lockstep")
record KeyTimeoutProperties(@DefaultValue Map<String, Duration> keyTimeout) {}
