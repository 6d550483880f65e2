package com.example.pair;

import java.util.List;

/** The configurations of the application that are compared. */
enum Variant {
    LETTUCE("Pooled Lettuce"),
    DEFAULTS("Lockstep"),
    DATABASE_CACHE("Lockstep with a database cache");

    final String title;

    Variant(String title) {
        this.title = title;
    }

    List<String> properties() {
        return switch (this) {
            case LETTUCE -> List.of("lockstep.enabled=false");
            case DEFAULTS -> List.of();
            case DATABASE_CACHE ->
                List.of(
                        "lockstep.database.create-tables=true",
                        "lockstep.cache.shelves.database=never-older",
                        "lockstep.cache.shelves.stale-if-error=5m");
        };
    }
}
