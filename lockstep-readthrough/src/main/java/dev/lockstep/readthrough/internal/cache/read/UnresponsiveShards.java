package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.readthrough.internal.cache.protocol.EntryReply;
import dev.lockstep.readthrough.internal.cache.store.RedisEntries;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A circuit breaker for Redis shards. After a timeout, cache reads skip the shard until it answers a background probe. Thread-safe. */
public final class UnresponsiveShards {

    private static final Logger log = LoggerFactory.getLogger(UnresponsiveShards.class);

    /** A little below the readers' timeout. A quicker failure is an error reply, which may concern only one key. */
    private static final long MIN_TIMEOUT_NANOS = RedisEntries.READ_TIMEOUT.toNanos() * 4 / 5;

    /** About a minute. Then a read tries again, so that an unused cache does not probe forever. */
    static final int MAX_PROBES = 240;

    private final IntFunction<String> shardOfSlot;
    private final Function<String, CompletionStage<EntryReply>> reader;
    private final LongSupplier nanoClock;
    private final Set<String> skippedShards = ConcurrentHashMap.newKeySet();

    /** @param reader reads a key without blocking */
    public UnresponsiveShards(
            IntFunction<String> shardOfSlot,
            Function<String, CompletionStage<EntryReply>> reader,
            LongSupplier nanoClock) {
        this.shardOfSlot = shardOfSlot;
        this.reader = reader;
        this.nanoClock = nanoClock;
    }

    boolean shouldSkip(RedisKey key) {
        return !skippedShards.isEmpty() && skippedShards.contains(shardOfSlot.apply(key.slot()));
    }

    /** Reads a key, and records the outcome. */
    CompletionStage<EntryReply> read(RedisKey key) {
        long sentAtNanos = nanoClock.getAsLong();
        return reader.apply(key.key()).thenApply(reply -> {
            recordReply(key, reply, sentAtNanos);
            return reply;
        });
    }

    void recordReply(RedisKey key, EntryReply reply, long sentAtNanos) {
        if (isTimeout(reply, sentAtNanos)) {
            String shard = shardOfSlot.apply(key.slot());
            if (skippedShards.add(shard)) {
                log.debug("The Redis shard {} timed out, so reads bypass it", shard);
                probe(shard, key, 1);
            }
        }
    }

    private void probe(String shard, RedisKey key, int attempt) {
        long sentAtNanos = nanoClock.getAsLong();
        reader.apply(key.key()).whenComplete((reply, failure) -> {
            if (failure == null && isTimeout(reply, sentAtNanos) && attempt < MAX_PROBES) {
                probe(shard, key, attempt + 1);
            } else {
                skippedShards.remove(shard);
                log.debug("Reads no longer bypass the Redis shard {}", shard);
            }
        });
    }

    private boolean isTimeout(EntryReply reply, long sentAtNanos) {
        return !reply.isUsable() && nanoClock.getAsLong() - sentAtNanos > MIN_TIMEOUT_NANOS;
    }
}
