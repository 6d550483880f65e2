package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.readthrough.Namespace;
import dev.lockstep.readthrough.internal.cache.config.TimeAndRandom;
import dev.lockstep.readthrough.internal.cache.format.EntryFormat;
import dev.lockstep.readthrough.internal.cache.protocol.EntryReply;
import dev.lockstep.readthrough.internal.cache.protocol.Gate;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.GateState.SlotEpoch;
import dev.lockstep.readthrough.internal.cache.protocol.GenerationPolicy;
import dev.lockstep.readthrough.internal.cache.store.ParentToken;
import dev.lockstep.readthrough.internal.cache.store.RecentGenerations;
import dev.lockstep.readthrough.internal.cache.store.RedisEntries;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Fetches the generation tokens of a {@link Namespace}'s parents. Each value stores its parents' tokens in its fingerprint, so clearing a
 * parent invalidates it.
 *
 * <p>A reader gets the tokens first, then checks that no writer holds the parents' database locks, and then loads. So a concurrent clear
 * either is noticed by its lock, or deletes the token afterwards.
 */
record ParentGenerations(
        Gate gate,
        RedisEntries entries,
        RecentGenerations recentGenerations,
        UnresponsiveShards unresponsiveShards,
        TimeAndRandom timeAndRandom) {

    /** Gets a parent's token from memory or Redis, or creates it if there is no valid one. Completes with null if Redis cannot be used. */
    CompletableFuture<@Nullable String> currentGeneration(ParentToken parent) {
        RedisKey generationKey = parent.key();
        GateState state = gate.currentState();
        SlotEpoch epoch = (state == null ? GateState.INITIAL : state).epochAt(generationKey.slot());
        if (epoch.isClosed() || unresponsiveShards.shouldSkip(generationKey)) {
            return CompletableFuture.completedFuture(null);
        }
        return (parent.isPerRow() ? fetchOrCreate(parent, epoch) : recentOrFetched(parent, epoch))
                .thenApply(reply -> parent.policy().validToken(reply, epoch));
    }

    private CompletableFuture<EntryReply> recentOrFetched(ParentToken parent, SlotEpoch epoch) {
        String key = parent.key().key();
        CompletableFuture<EntryReply> recent = recentGenerations.get(key);
        Supplier<CompletableFuture<EntryReply>> fetch =
                () -> recentGenerations.fetch(key, () -> fetchOrCreate(parent, epoch));
        if (recent == null) {
            return fetch.get();
        }
        // Fetch again if the shared reply has no valid token, but not if Redis has failed: that would double the wait.
        return recent.thenCompose(
                reply -> reply.isUsable() && parent.policy().validToken(reply, epoch) == null ? fetch.get() : recent);
    }

    private CompletableFuture<EntryReply> fetchOrCreate(ParentToken parent, SlotEpoch epoch) {
        RedisKey generationKey = parent.key();
        GenerationPolicy policy = parent.policy();
        long sentAtNanos = timeAndRandom.nanoClock().getAsLong();
        String newToken = EntryFormat.encodeGeneration(
                epoch.epochId(), policy.readerToken(timeAndRandom.uniqueIds().get()));
        CompletionStage<EntryReply> existing = switch (parent.kind()) {
            case CACHE -> entries.get(generationKey.key()); // seldom missing
            case TABLE, ROW -> entries.getOrCreate(generationKey.key(), newToken, policy.ttlMillis());
        };
        return existing.thenCompose(reply -> {
                    if (!epoch.hasReplicationId(reply.replicationId()) || policy.validToken(reply, epoch) != null) {
                        return CompletableFuture.completedFuture(reply); // from an untrusted server, or already valid
                    }
                    return entries.compareAndSet(generationKey.key(), reply.text(), newToken, policy.ttlMillis());
                })
                .thenApply(reply -> {
                    unresponsiveShards.recordReply(generationKey, reply, sentAtNanos);
                    return reply;
                })
                .toCompletableFuture();
    }
}
