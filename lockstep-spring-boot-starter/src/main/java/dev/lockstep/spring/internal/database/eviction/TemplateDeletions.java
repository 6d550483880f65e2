package dev.lockstep.spring.internal.database.eviction;

import dev.lockstep.spring.internal.cache.ordinary.LockstepCache;
import dev.lockstep.spring.internal.connection.KeyCommandListener;
import dev.lockstep.spring.internal.database.group.CacheGroup;
import dev.lockstep.spring.internal.database.group.Eviction;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.util.PatternMatchUtils;

/**
 * Translates an application's direct Redis deletions into evictions from a database cache. The application may use a RedisTemplate to
 * delete Spring's usual key, such as {@code prices::17}, but the database cache stores its entries under other keys.
 *
 * <p>Looking for such keys (KEYS, SCAN, EXISTS) evicts too: the application finds none, so it would skip the deletion.
 */
public final class TemplateDeletions implements KeyCommandListener {

    private static final Logger log = LoggerFactory.getLogger(TemplateDeletions.class);

    private static final Set<String> LOADING_METHODS = Set.of("get", "retrieve", "loadCacheValue");
    private static final List<String> CACHE_PACKAGES =
            List.of(LockstepCache.class.getPackageName(), RedisCache.class.getPackageName());

    private final Map<CacheGroup, String> springPrefixByCache = new LinkedHashMap<>();

    public TemplateDeletions(Collection<CacheGroup> groups) {
        for (CacheGroup group : groups) {
            String prefix = group.rootResolver().fixedSpringPrefix();
            if (prefix != null) {
                springPrefixByCache.put(group, prefix);
            }
        }
    }

    public boolean isEmpty() {
        return springPrefixByCache.isEmpty();
    }

    @Override
    public void onDelete(byte[][] keys) {
        evictUnderPrefixes(keys, /* isLookup= */ false);
    }

    @Override
    public void onAccess(byte[][] keys) {
        evictUnderPrefixes(keys, /* isLookup= */ true);
    }

    private void evictUnderPrefixes(byte[][] redisKeys, boolean isLookup) {
        List<String> texts = Stream.of(redisKeys)
                .map(key -> new String(key, StandardCharsets.UTF_8))
                .toList();
        springPrefixByCache.forEach((cache, prefix) -> {
            List<Object> keys = texts.stream()
                    .filter(text -> text.startsWith(prefix))
                    .<Object>map(text -> text.substring(prefix.length()))
                    .toList();
            if (!keys.isEmpty() && !isCalledByCache()) {
                evict(cache, prefix, keys, isLookup);
            }
        });
    }

    @Override
    public void onSearch(byte[] pattern) {
        String text = new String(pattern, StandardCharsets.UTF_8);
        springPrefixByCache.forEach((cache, prefix) -> {
            if (searchesUnder(prefix, text) && !isCalledByCache()) {
                evict(cache, prefix, Eviction.ALL_KEYS, /* isLookup= */ true);
            }
        });
    }

    /**
     * Whether the pattern searches for Spring's keys under this prefix. A pattern without Spring's separator, such as {@code prices*}, does
     * not count, since it finds the database cache's own keys too.
     */
    static boolean searchesUnder(String prefix, String pattern) {
        String glob = pattern.replaceAll("\\?|\\[[^]]*]", "*"); // simpleMatch knows neither ? nor [a-z]
        for (int separator = glob.indexOf("::"); separator >= 0; separator = glob.indexOf("::", separator + 1)) {
            if (PatternMatchUtils.simpleMatch(glob.substring(0, separator + 2), prefix)) {
                return true;
            }
        }
        return pattern.startsWith(prefix);
    }

    private static void evict(CacheGroup cache, String prefix, @Nullable List<Object> keys, boolean isLookup) {
        if (isLookup && cache.tryMarkLogged("lookup")) {
            log.warn(
                    "The application accesses Redis keys with the prefix '{}' directly, but Lockstep stores the"
                            + " cache '{}' under other keys. In case the application is trying to delete cache entries,"
                            + " Lockstep keeps the cache consistent by clearing it on KEYS and SCAN, and evicting the entry on"
                            + " EXISTS and EXPIRE. This lowers the hit rate. Use Spring's Cache API instead, or remove the"
                            + " setting {}",
                    prefix,
                    cache.rootName(),
                    cache.mainSetting());
        }
        Evictor.request(cache.rootResolver().eviction(prefix, keys, /* plainEviction= */ null), keys);
    }

    /**
     * Whether an ordinary cache sent the command, as it does for its own evictions. The innermost cache method on the stack decides. If
     * that is one of the {@link #LOADING_METHODS}, the command came from the application's loader, which runs inside the cache.
     */
    private static boolean isCalledByCache() {
        return StackWalker.getInstance()
                .walk(frames -> frames.filter(
                                frame -> CACHE_PACKAGES.stream().anyMatch(frame.getClassName()::startsWith))
                        .findFirst())
                .filter(frame -> !LOADING_METHODS.contains(frame.getMethodName()))
                .isPresent();
    }
}
