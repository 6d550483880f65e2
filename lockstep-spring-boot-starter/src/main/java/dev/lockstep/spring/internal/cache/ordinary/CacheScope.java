package dev.lockstep.spring.internal.cache.ordinary;

import dev.lockstep.spring.internal.cache.common.PinnedKeyCache;
import java.nio.charset.StandardCharsets;
import java.util.stream.Stream;

/**
 * The entries of a cache under one key prefix. The prefix may depend on the calling thread (its tenant, for example), so deferred work
 * captures it here.
 *
 * @param pattern the Redis pattern of all these entries, such as {@code prices::*}, with one character per byte
 * @param isClearable whether the pattern is known to match no other keys
 */
public record CacheScope(LockstepCache cache, String pattern, boolean isClearable) {

    /** A Redis key with one character for each byte. */
    static String textOf(byte[] redisKey) {
        return new String(redisKey, StandardCharsets.ISO_8859_1);
    }

    byte[] patternBytes() {
        return pattern.getBytes(StandardCharsets.ISO_8859_1);
    }

    /** What the Redis keys of all its entries begin with. */
    String prefix() {
        return pattern.substring(0, Math.max(0, pattern.indexOf('*')));
    }

    /** Whether the prefix has a wildcard, as in a clear for the tenant {@code *}. A star within a cache name ({@code a*b}) is literal. */
    boolean hasWildcardPrefix() {
        return PinnedKeyCache.hasWildcardPrefix(pattern)
                && Stream.of(cache.getName().split(":", -1)).noneMatch(word -> word.length() > 1 && word.contains("*"));
    }
}
