package dev.lockstep.readthrough.internal.read;

import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.internal.format.EntryFormat;
import dev.lockstep.readthrough.internal.format.KeyText;
import dev.lockstep.readthrough.internal.protocol.EntryReply;
import dev.lockstep.readthrough.internal.protocol.ReadState;
import dev.lockstep.readthrough.internal.redis.Keyspace;
import dev.lockstep.readthrough.internal.redis.RedisEntries;
import dev.lockstep.readthrough.internal.redis.RedisKey;
import dev.lockstep.readthrough.internal.support.CacheConfig;
import dev.lockstep.readthrough.internal.support.Warnings;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets a soon-equal (eventually consistent) cache notice invalidations by legacy writers, which run Lockstep's first release.
 *
 * <p>Some keys are stored under a normalized name: for example, the set {@code [2, 1]} as {@code [1, 2]}. A legacy writer deletes only the
 * plain {@code toString()}, here {@code [2, 1]}, and a soon-equal cache cannot tell whether such a writer is running. So readers keep a
 * <em>guard key</em> under the plain name, and use the value only while the guard exists.
 *
 * <p>A reader that finds no guard sets a claim (a unique placeholder) there, deletes the value, and then turns its claim into the guard. If
 * a writer's deletion preceded the claim, the stale value is now gone. A later deletion removes the claim or the guard.
 *
 * <p>An empty replication ID in a reply means that the Redis command failed.
 */
public final class LegacyKeyGuard {

    /** Not a valid cached value, so legacy readers overwrite it. */
    static final String GUARD_VALUE = "T";

    private final CacheConfig<?> spec;
    private final RedisEntries entries;

    public LegacyKeyGuard(CacheConfig<?> spec, RedisEntries entries) {
        this.spec = spec;
        this.entries = entries;
    }

    /** The guard's Redis key; null if the key needs none. */
    @Nullable
    String guardKeyFor(Keyspace keyspace, Object key, KeyText text) {
        return text.isNormalized() && spec.agreement() == Agreement.SOON_EQUAL
                ? keyspace.unnormalizedKey(key).key()
                : null;
    }

    boolean isSet(String guardKey) {
        return GUARD_VALUE.equals(
                entries.get(guardKey).toCompletableFuture().join().text());
    }

    /**
     * Ensures that the guard is set, and then runs the read.
     *
     * @return the read's reply; the claim of another reader that is setting the guard; or else {@link EntryReply#UNAVAILABLE}
     */
    CompletionStage<EntryReply> readGuarded(
            String guardKey, RedisKey valueKey, ReadState state, Supplier<CompletionStage<EntryReply>> read) {
        String claim = state.claim();
        // The epoch ID is part of each claim's text. It is needed here to recognize the claims of other readers.
        String epochId = state.keyEpoch().epochId();
        return claimGuardKey(guardKey, claim, epochId)
                .thenCompose(reply -> claim.equals(reply.text())
                        ? deleteValueAndSetGuard(guardKey, valueKey, claim)
                        : completed(reply))
                .thenCompose(reply -> GUARD_VALUE.equals(reply.text())
                        ? read.get()
                        : completed(EntryFormat.isClaim(reply.text(), epochId) ? reply : EntryReply.UNAVAILABLE));
    }

    /** Sets the claim, unless the key holds the guard or another claim. Returns what is there afterwards. */
    private CompletionStage<EntryReply> claimGuardKey(String guardKey, String claim, String epochId) {
        return entries.getOrCreate(guardKey, claim, spec.claimTtlMillis()).thenCompose(reply -> {
            String current = reply.text();
            return current == null || current.equals(GUARD_VALUE) || EntryFormat.isClaim(current, epochId)
                    ? completed(reply)
                    : entries.compareAndSet(guardKey, current, claim, spec.claimTtlMillis());
        });
    }

    private CompletionStage<EntryReply> deleteValueAndSetGuard(String guardKey, RedisKey valueKey, String claim) {
        return entries.delete(List.of(valueKey.key()))
                .thenCompose(replicationId -> replicationId.isEmpty()
                        ? completed(EntryReply.UNAVAILABLE)
                        : entries.compareAndSet(guardKey, claim, GUARD_VALUE, spec.maxLoadMillis()))
                .thenApply(reply -> {
                    if (reply.replicationId().isEmpty()) {
                        entries.compareAndDelete(guardKey, claim); // other readers would wait for it
                    }
                    return reply;
                });
    }

    /** Gives the guard, if there is one, the TTL of the value that is being stored. */
    void extendTtl(@Nullable String guardKey, long ttlMillis) {
        if (guardKey != null) {
            entries.compareAndSet(guardKey, GUARD_VALUE, GUARD_VALUE, ttlMillis);
        }
    }

    private static CompletionStage<EntryReply> completed(EntryReply reply) {
        return CompletableFuture.completedFuture(reply);
    }

    static void warnOfBypass(Warnings warnings, Keyspace keyspace) {
        warnings.warnOnce(
                "The cache '{}' is bypassed for keys that contain sets, maps or decimals, because an older"
                        + " Lockstep version that encodes such keys differently may still be running. Once all processes"
                        + " are upgraded, drop the table lockstep_alive (MySQL and MariaDB only), then run: update"
                        + " lockstep_gate set state = '', version = version + 1",
                keyspace);
    }
}
