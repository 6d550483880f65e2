package dev.lockstep.drill.internal.database;

import java.time.Duration;
import java.util.List;

/** Each level of Lockstep spreads its rows over three caches, so that near caches and refreshes take part without adding load. */
enum CacheKind {
    PLAIN(""),
    NEAR("-near"),
    REFRESHED("-refreshed");

    static final Duration LEASE = Duration.ofMillis(50);
    static final long NEAR_ENTRIES = 100;
    static final Duration EXPIRY = Duration.ofSeconds(4);
    static final Duration AHEAD = Duration.ofSeconds(3);

    private final String suffix;

    CacheKind(String suffix) {
        this.suffix = suffix;
    }

    static CacheKind of(int row) {
        return switch (row % 5) {
            case 3 -> NEAR;
            case 4 -> REFRESHED;
            default -> PLAIN;
        };
    }

    /** The key of a row in Redis. */
    static String key(String prefix, int row) {
        return of(row).cacheName(prefix) + ":" + row;
    }

    String cacheName(String prefix) {
        return prefix + suffix;
    }

    /** Those of the rows that are in a cache of this kind. */
    List<Integer> among(List<Integer> rows) {
        return rows.stream().filter(row -> of(row) == this).toList();
    }
}
