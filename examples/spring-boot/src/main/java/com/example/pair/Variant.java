package com.example.pair;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The configurations of the application that are compared. */
enum Variant {
    LETTUCE("Pooled Lettuce"),
    GUIDE("Lockstep, guide's settings"),
    DEFAULTS("Lockstep, defaults");

    final String title;

    Variant(String title) {
        this.title = title;
    }

    /** @param timeout of a call; null for what a failover needs */
    List<String> properties(Topology topology, @Nullable Duration timeout) {
        long millis =
                Objects.requireNonNullElse(timeout, topology.failoverTimeout).toMillis();
        return switch (this) {
            case LETTUCE -> List.of("lockstep.enabled=false", "spring.data.redis.timeout=" + millis + "ms");
            case GUIDE ->
                List.of(
                        timeout == null ? "lockstep.wait-for-failover=true" : "lockstep.timeout=" + millis + "ms",
                        "lockstep.max-waiting-threads=50");
            case DEFAULTS -> List.of();
        };
    }
}
