package dev.lockstep.spring.database;

import dev.lockstep.spring.internal.ExtendedManagers;
import dev.lockstep.spring.internal.KeyCommandListener;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Evicts from a database cache when the application deletes the key that Spring's cache would have, such as {@code prices::17}. */
final class TemplateDeletions implements KeyCommandListener {

    private static final Logger log = LoggerFactory.getLogger(TemplateDeletions.class);

    private static final Set<String> LOADING_METHODS = Set.of("get", "retrieve", "load", "loadCacheValue");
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
    public void onDelete(byte[][] deleted) {
        List<String> texts = Stream.of(deleted)
                .map(key -> new String(key, StandardCharsets.UTF_8))
                .toList();
        prefixes.forEach((cache, prefix) -> {
            List<Object> keys = texts.stream()
                    .filter(text -> text.startsWith(prefix))
                    .<Object>map(text -> text.substring(prefix.length()))
                    .toList();
            if (!keys.isEmpty() && !isCalledByCache()) {
                cache.change(cache.group.rootKeys().evictionOfDeleted(prefix, keys), keys);
            }
        });
    }

    @Override
    public void onSearch(byte[] pattern) {
        String text = new String(pattern, StandardCharsets.UTF_8);
        prefixes.forEach((cache, prefix) -> {
            if (text.startsWith(prefix) && !isCalledByCache() && cache.group.isFirst("search")) {
                log.warn(
                        "The application searches Redis for keys under {}, but the database cache {} has other keys. If it deletes what it"
                                + " finds, old values stay. Call Cache.clear() there, or remove {}",
                        prefix,
                        cache.getName(),
                        cache.group.mainSetting());
            }
        });
    }

    /** An eviction deletes Spring's key too, perhaps on another thread. The application's loader may also run within a cache. */
    private static boolean isCalledByCache() {
        return StackWalker.getInstance()
                .walk(frames -> frames.filter(
                                frame -> CACHE_PACKAGES.stream().anyMatch(frame.getClassName()::startsWith))
                        .findFirst())
                .filter(frame -> !LOADING_METHODS.contains(frame.getMethodName()))
                .isPresent();
    }
}
