package dev.lockstep.readthrough.internal.cache.protocol;

import dev.lockstep.readthrough.internal.cache.format.EntryFormat;
import dev.lockstep.readthrough.internal.cache.protocol.GateState.SlotEpoch;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The format and TTL of a cache's generation tokens. An ordinary token is only a unique ID.
 *
 * <p>In a cache that follows the database's change log, the token's TTL limits how stale a value can be. Such a token begins with {@code
 * L<TTL in base 36>}, then {@code R} if a reader created it, or {@code F} if a log follower did. Processes may have different limits, so a
 * reader accepts only tokens whose TTL is at most its own. A process that does not follow the log accepts any.
 *
 * @param prefix {@code L<TTL in base 36>}; empty unless the cache follows the log
 */
public record GenerationPolicy(String prefix, long ttlMillis) {

    /** Longer than the maximum TTL of a value, a year, but finite so that the tokens of unused caches disappear. */
    public static final GenerationPolicy LONG_LIVED = new GenerationPolicy("", TimeUnit.DAYS.toMillis(400));

    /** Unambiguous, since unique IDs have no capital letters. */
    private static final Pattern FOLLOWED_TOKEN = Pattern.compile("L([0-9a-z]{1,8})[RF].*");

    /**
     * The policy for a cache that follows the change log. The TTL is the maximum staleness, minus the time for which a process may still
     * use an expired token from memory.
     */
    public static GenerationPolicy forStalenessBound(Duration bound) {
        long ttlMillis = bound.minus(NearLease.MAX_DURATION).toMillis();
        return new GenerationPolicy("L" + Long.toString(ttlMillis, Character.MAX_RADIX), ttlMillis);
    }

    public boolean accepts(String token) {
        if (prefix.isEmpty() || (token.startsWith(prefix) && token.startsWith("F", prefix.length()))) {
            return true; // the usual cases, without the cost of the pattern
        }
        Matcher matcher = FOLLOWED_TOKEN.matcher(token);
        return matcher.matches() && Long.parseLong(matcher.group(1), Character.MAX_RADIX) <= ttlMillis;
    }

    /** The token in a reply; null if it is missing, unacceptable, or not of the slot's current epoch. */
    public @Nullable String validToken(EntryReply reply, SlotEpoch epoch) {
        String token = epoch.hasReplicationId(reply.replicationId())
                ? EntryFormat.parseGeneration(reply.text(), epoch.epochId())
                : null;
        return token != null && accepts(token) ? token : null;
    }

    /** For short-lived namespaces: tokens live 100 times as long as values, and at least an hour, but need not stay for a year. */
    public static GenerationPolicy forExpiry(long expiryMillis) {
        return new GenerationPolicy(
                "", Math.min(LONG_LIVED.ttlMillis, Math.max(TimeUnit.HOURS.toMillis(1), 100 * expiryMillis)));
    }

    /** The token that a reader creates. Its TTL is never extended. */
    public String readerToken(String uniqueId) {
        return prefix.isEmpty() ? uniqueId : prefix + "R" + uniqueId;
    }

    /** The prefix of the tokens that followers with this configuration create and extend. */
    public String followerTokenPrefix(String configDigest) {
        return prefix + "F" + configDigest;
    }
}
