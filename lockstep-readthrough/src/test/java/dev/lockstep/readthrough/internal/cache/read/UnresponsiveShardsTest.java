package dev.lockstep.readthrough.internal.cache.read;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.cache.protocol.EntryReply;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class UnresponsiveShardsTest {

    private static final RedisKey KEY = RedisKey.of("a");

    private final Queue<CompletableFuture<EntryReply>> pendingReads = new ArrayDeque<>();
    private long nowNanos;
    private final UnresponsiveShards shards = new UnresponsiveShards(slot -> "shard", this::read, () -> nowNanos);

    private CompletableFuture<EntryReply> read(String key) {
        CompletableFuture<EntryReply> reply = new CompletableFuture<>();
        pendingReads.add(reply);
        return reply;
    }

    private void failAfter(long millis) {
        nowNanos += TimeUnit.MILLISECONDS.toNanos(millis);
        pendingReads.remove().complete(EntryReply.UNAVAILABLE);
    }

    @Test
    void readsSkipAShardUntilItAnswersAProbe() {
        shards.read(KEY);
        shards.read(KEY);
        for (int i = 0; i < 10; i++) {
            failAfter(250);
            assertThat(shards.shouldSkip(KEY)).isTrue();
        }
        pendingReads.remove().complete(new EntryReply(null, "A"));
        assertThat(shards.shouldSkip(KEY)).isFalse();
        assertThat(pendingReads).isEmpty();
    }

    @Test
    void probesEndInALongOutage() {
        shards.read(KEY);
        for (int i = 0; i <= UnresponsiveShards.MAX_PROBES; i++) {
            failAfter(250);
        }
        assertThat(shards.shouldSkip(KEY)).isFalse();
        assertThat(pendingReads).isEmpty();
    }

    @Test
    void anErrorFromADistantServerIsNoTimeout() {
        shards.read(KEY);
        failAfter(100);
        assertThat(shards.shouldSkip(KEY)).isFalse();
    }
}
