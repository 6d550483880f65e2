package dev.lockstep.readthrough;

/** What a cache is made of: all who read and fill it need the same. */
record Parts<K, V>(
        Cells cells,
        CacheSpec<V> spec,
        Gate gate,
        Texts texts,
        Loads<K, V> loads,
        Sources sources,
        Warnings warnings) {}
