package dev.lockstep.drill.internal.database;

import java.time.Duration;
import java.util.List;

/**
 * The cache variants in a database drill: plain, with a near cache, and with refresh-ahead. The rows of each consistency level are split
 * among the three, so that all are tested without adding load.
 */
enum CacheKind {
    PLAIN(""),
    NEAR("-near"),
    REFRESHED("-refreshed");

    static final Duration NEAR_CACHE_LEASE = Duration.ofMillis(50);
    static final long NEAR_ENTRIES = 100;
    static final Duration EXPIRY = Duration.ofSeconds(4);
    static final Duration REFRESH_AHEAD = Duration.ofSeconds(3);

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

    /** The key of a row in Redis, as a {@code ReadThrough} names it. The control caches use the same. */
    static String key(String prefix, int row) {
        return of(row).cacheName(prefix) + ":~v2:" + row;
    }

    String cacheName(String prefix) {
        return prefix + suffix;
    }

    List<Integer> filterRows(List<Integer> rows) {
        return rows.stream().filter(row -> of(row) == this).toList();
    }
}
