package com.example.pair;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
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
                Stream.concat(
                                Stream.of(
                                        "lockstep.defaults=2",
                                        "lockstep.database.create-tables=true",
                                        "lockstep.cache.shelves.database=never-older",
                                        "lockstep.cache.shelves.stale-if-error=5m"),
                                timeout == null ? Stream.of() : Stream.of("lockstep.timeout=" + millis + "ms"))
                        .toList();
            case DEFAULTS -> List.of();
        };
    }
}
