package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Markers across the target that vanish if it loses the data of a source shard. Confined to one thread. */
public final class Canaries {
    /* A flush of the target removes the canaries with everything else, and so does a server that restarts without its
     * data. The checkpoints do not show such a loss: a slot without one looks like a slot that had no writes, and the
     * next transaction recreates it. So each canary is written only once. Every 64th slot has one, so each node has
     * some unless it owns very few slots.
     *
     * A server that restarts from an RDB or AOF without the latest writes still has its canaries. The shard's record is on another
     * server, and still claims the lost writes. So the record is also written beside each canary, where it falls back together with
     * the data. The copy resumes from the earliest of these records. The checkpoints say what other servers hold beyond that.
     *
     * A service that hides its replication ID may also keep the connections open through a failover. Later transactions then move
     * the checkpoints past the writes that were lost. So there a canary holds only for the server that it was written to. */

    static final int EVERY = 64;
    private static final String LOST = "the target was emptied, or a server of it has come back without its data";
    private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final TargetNodes primaries;
    private final ShardRecord record;
    private final String field;
    private final String value;
    private final int[] slots;
    private @Nullable CompletableFuture<List<Reply>> asked;
    private long askedAt;

    public Canaries(TargetNodes primaries, ShardRecord record) {
        this.primaries = primaries;
        this.record = record;
        this.field = TargetStore.field(record.shardNumber()) + ":sign";
        this.value = valueNow();
        this.slots = IntStream.range(0, primaries.isSharded() ? KeySlot.COUNT / EVERY : 1)
                .map(canary -> canary * EVERY)
                .toArray();
    }

    private String valueNow() {
        return record.copyId() + primaries.runIdsWithoutHistory();
    }

    public void write() throws RetryLaterException, InterruptedException {
        await(send("HSET", field, value));
    }

    /** Writes the latest record beside each canary. */
    void writeRecord(ShardRecord latest) throws RetryLaterException, InterruptedException {
        await(send("HSET", recordField(), latest.toString()));
    }

    private String recordField() {
        return field + ":record";
    }

    /**
     * Checks that all canaries exist.
     *
     * @return the record from which the copy must resume
     * @throws DivergenceException if one is missing, or a server has come back with data that are too old
     */
    public ShardRecord check() throws RetryLaterException, InterruptedException {
        CompletableFuture<List<Reply>> replies = send("HGET", field);
        CompletableFuture<List<Reply>> storedRecords = send("HGET", recordField());
        requireAll(await(replies));
        ShardRecord earliest = record;
        for (Reply reply : await(storedRecords)) {
            String text = reply.string();
            if (text == null) {
                throw new DivergenceException(LOST);
            }
            earliest = ShardRecord.parse(record.shardNumber(), text, primaries.own())
                    .earliestWith(earliest);
        }
        return earliest;
    }

    /** Checks once a second, without waiting, and throws {@link DivergenceException} if a canary was missing. */
    void poll(long now) {
        CompletableFuture<List<Reply>> replies = asked;
        if (replies == null && now - askedAt >= POLL_NANOS) {
            if (!value.equals(valueNow())) {
                throw new DivergenceException(
                        "the target has another server now, and does not show which writes that has");
            }
            askedAt = now;
            asked = send("HGET", field);
        } else if (replies != null && replies.isDone()) {
            requireAll(replies.isCompletedExceptionally() ? List.of() : replies.join());
            asked = null;
        }
    }

    private CompletableFuture<List<Reply>> send(String command, String... arguments) {
        String[] words = new String[2 + arguments.length];
        words[0] = command;
        System.arraycopy(arguments, 0, words, 2, arguments.length);
        return primaries.sendToSlots(slots, slot -> {
            words[1] = primaries.own().checkpoints(slot);
            return CommandWords.of(words);
        });
    }

    private List<Reply> await(CompletableFuture<List<Reply>> replies) throws RetryLaterException, InterruptedException {
        return primaries.await(replies, "HGET");
    }

    /** An error reply proves nothing, and is ignored. */
    private void requireAll(List<Reply> replies) {
        for (Reply reply : replies) {
            if (reply instanceof Reply.Failure) {
                continue;
            }
            byte[] found = reply.bytes();
            if (found == null || !value.equals(new String(found, StandardCharsets.US_ASCII))) {
                throw new DivergenceException(LOST);
            }
        }
    }
}
