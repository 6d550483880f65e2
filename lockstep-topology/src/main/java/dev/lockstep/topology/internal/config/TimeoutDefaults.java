package dev.lockstep.topology.internal.config;

import java.time.Duration;

/** The timeouts of a deployment that sets none. */
public final class TimeoutDefaults {

    public static final Duration TIMEOUT = Duration.ofSeconds(15);
    public static final Duration SOCKET_TIMEOUT = Duration.ofMillis(250);
    public static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(1);
    public static final Duration KEEP_ALIVE_TIMEOUT = Duration.ofSeconds(15);

    private TimeoutDefaults() {}
}
