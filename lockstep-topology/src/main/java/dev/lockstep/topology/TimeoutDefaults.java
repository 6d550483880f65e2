package dev.lockstep.topology;

import java.time.Duration;

/** The timeouts of a deployment that sets none. */
final class TimeoutDefaults {

    static final Duration TIMEOUT = Duration.ofSeconds(15);
    static final Duration SOCKET_TIMEOUT = Duration.ofMillis(250);
    static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(1);

    private TimeoutDefaults() {}
}
