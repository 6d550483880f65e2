package dev.lockstep.spring.database;

import dev.lockstep.spring.internal.ExtendedManagers;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Evicts from a database cache when the application deletes the key that Spring's cache would have, such as {@code prices::17}. */
final class TemplateDeletions implements Consumer<byte[][]> {

    /** Each eviction may wait for a lease, so more keys in one command clear the cache. */
    private static final int MAX_SINGLE_EVICTIONS = 4;

    private static final List<String> CACHE_PACKAGES =
            List.of("dev.lockstep.spring.cache.", "org.springframework.data.redis.cache.");

    private final Map<DatabaseCache, String> prefixes = new LinkedHashMap<>();

    TemplateDeletions(Collection<CacheGroup> groups, ExtendedManagers managers) {
        for (CacheGroup group : groups) {
            String prefix = group.rootKeys().distinctSpringPrefix();
            if (prefix != null) {
                prefixes.put(new DatabaseCache(group, managers.define(group.rootName())), prefix);
            }
        }
    }

    boolean isEmpty() {
        return prefixes.isEmpty();
    }

    @Override
    public void accept(byte[][] deleted) {
        List<String> texts = Stream.of(deleted)
                .map(key -> new String(key, StandardCharsets.UTF_8))
                .toList();
        prefixes.forEach((cache, prefix) -> {
            List<String> keys =
                    texts.stream().filter(text -> text.startsWith(prefix)).toList();
            if (keys.isEmpty() || isCalledByCache()) {
                return;
            }
            if (keys.size() > MAX_SINGLE_EVICTIONS) {
                cache.clear();
            } else {
                keys.forEach(key -> cache.evict(key.substring(prefix.length())));
            }
        });
    }

    /** An eviction deletes Spring's key too, perhaps later, on another thread, or through the application's writer. */
    private static boolean isCalledByCache() {
        return StackWalker.getInstance()
                .walk(frames ->
                        frames.anyMatch(frame -> CACHE_PACKAGES.stream().anyMatch(frame.getClassName()::startsWith)));
    }
}
