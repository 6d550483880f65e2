package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.format.KeyText;
import dev.lockstep.readthrough.internal.cache.format.Payload;
import dev.lockstep.readthrough.internal.cache.format.PayloadHeader;
import dev.lockstep.readthrough.internal.cache.gate.OutageDetector;
import dev.lockstep.readthrough.internal.cache.protocol.EntryReply;
import dev.lockstep.readthrough.internal.cache.protocol.GateSnapshot;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.GateState.SlotEpoch;
import dev.lockstep.readthrough.internal.cache.protocol.ReadState;
import dev.lockstep.readthrough.internal.cache.protocol.StaleIfError;
import dev.lockstep.readthrough.internal.cache.read.LookupResult.Hit;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.ParentToken;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Performs stale reads: checks a value and its tokens as for any hit, but by the last snapshot and without writing. Thread-safe. */
public final class StaleValues<V> {

    private static final Logger log = LoggerFactory.getLogger(StaleValues.class);

    /** Knows which retired tokens of a followed cache were still valid when the outage began. */
    public interface LiveTokens {
        LiveTokens NONE = (_, _) -> null;

        /** The last unretired token at this key since the snapshot; null if there was none. */
        @Nullable
        String seenAlive(RedisKey key, GateSnapshot last);
    }

    private final CacheConfig<V> spec;
    private final StaleIfError policy;
    private final OutageDetector outages;
    private final LiveTokens liveTokens;
    private final UnresponsiveShards shards;
    /** Identifies the last outage that was logged, by its snapshot. */
    private final AtomicLong loggedOutage = new AtomicLong();

    public StaleValues(
            CacheConfig<V> spec,
            StaleIfError policy,
            OutageDetector outages,
            LiveTokens liveTokens,
            UnresponsiveShards shards) {
        this.spec = spec;
        this.policy = policy;
        this.outages = outages;
        this.liveTokens = liveTokens;
        this.shards = shards;
    }

    /** Sends the commands for a key. The supplier waits for their replies, and gives null if there is no outage or no valid value. */
    Supplier<@Nullable Hit<V>> lookUp(Keyspace keyspace, KeyText keyText) {
        GateSnapshot last = outages.snapshotDuringOutage(policy);
        if (last == null) {
            return () -> null;
        }
        RedisKey valueKey = keyspace.valueKey(keyText);
        RedisKey generationKey = keyspace.generationKeyFor(valueKey);
        GateState gate = last.state();
        CompletableFuture<@Nullable String> payload = read(valueKey, last)
                .thenCombine(
                        read(generationKey, last),
                        (value, generation) -> ReadState.payloadIfHit(
                                gate.epochAt(valueKey.slot()),
                                value,
                                gate.epochAt(generationKey.slot()),
                                generation,
                                keyspace.generationPolicy()));
        CompletableFuture<@Nullable String> fingerprint = fingerprintOf(keyspace, keyText, last);
        return () -> {
            String found = payload.join();
            Keyspace stored = found == null ? null : keyspace.forStoredPayload(found);
            if (found == null || stored == null) {
                return null;
            }
            // The stored value may name other tokens than were predicted.
            String expected = (stored == keyspace ? fingerprint : fingerprintOf(stored, keyText, last)).join();
            return expected == null ? null : decode(stored, found, expected, last);
        };
    }

    /** Completes with null if a token of a parent is missing or invalid. */
    private CompletableFuture<@Nullable String> fingerprintOf(Keyspace keyspace, KeyText keyText, GateSnapshot last) {
        CompletableFuture<@Nullable String> fingerprint =
                CompletableFuture.completedFuture(keyspace.fingerprintOf(keyText));
        for (ParentToken parent : keyspace.parentTokens()) {
            SlotEpoch epoch = last.state().epochAt(parent.key().slot());
            fingerprint = fingerprint.thenCombine(
                    read(parent.key(), last),
                    (before, reply) ->
                            PayloadHeader.appendToken(before, parent.policy().validToken(reply, epoch)));
        }
        return fingerprint;
    }

    /** Reads a key. A retired token reads as the token itself, if that was still valid when the outage began. */
    private CompletableFuture<EntryReply> read(RedisKey key, GateSnapshot last) {
        if (last.state().epochAt(key.slot()).isClosed() || shards.shouldSkip(key)) {
            return CompletableFuture.completedFuture(EntryReply.UNAVAILABLE);
        }
        return shards.read(key)
                .thenApply(reply -> StaleIfError.restore(reply, liveTokens.seenAlive(key, last)))
                .toCompletableFuture();
    }

    private @Nullable Hit<V> decode(Keyspace keyspace, String payload, String fingerprint, GateSnapshot last) {
        V value;
        try {
            value = Payload.decodeVerified(payload, fingerprint, keyspace.codec(spec));
        } catch (RuntimeException e) {
            return null; // a parent was cleared, or another release of the application wrote it
        }
        if (loggedOutage.getAndSet(last.queriedAtNanos()) != last.queriedAtNanos()) {
            log.warn(
                    "The database cannot be reached, so the cache '{}' returns values that may be stale, for at most"
                            + " {} s",
                    keyspace,
                    TimeUnit.NANOSECONDS.toSeconds(policy.limitNanos()));
        }
        return new Hit<>(value);
    }
}
