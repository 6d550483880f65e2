package dev.lockstep.sync.internal.transfer.state;

import static dev.lockstep.format.internal.command.RespCommand.EXEC;
import static dev.lockstep.format.internal.command.RespCommand.MULTI;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Detects that the target has lost copied data, by a flush or a restart. Confined to one thread.
 *
 * <p>A full copy writes its ID, as a canary, into the checkpoint hash of every 64th slot, so nearly every node has some. If a canary is
 * missing later, the data is gone too, and a {@code DivergenceException} demands a new full copy. The checkpoints cannot show such a loss,
 * since the next transaction recreates them. A canary is written only once.
 */
public final class Canaries {
    /* Two losses leave the canaries in place, and need more:
     * 1. A server restarts from an outdated RDB or AOF file, while the shard's record, on another server, still claims the lost writes. So
     * the record is also written beside each canary, where it is rolled back together with the data. The copy resumes from the earliest of
     * these records, and the checkpoints show what other servers have beyond that.
     * 2. A service that hides its replication ID fails over, and keeps the connections open. Later transactions would move the checkpoints
     * past the lost writes. For such a service the canary includes the run IDs, so it becomes invalid when a server is replaced. */

    static final int SLOT_STRIDE = 64;
    private static final String DATA_LOST_MESSAGE =
            "the target was emptied, or one of its servers restarted without its data";
    private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final TargetNodes primaries;
    private final ShardRecord record;
    private final String field;
    private final String expectedValue;
    private final int[] slots;
    private @Nullable CompletableFuture<List<Reply>> pendingPoll;
    private long lastPollNanos;

    public Canaries(TargetNodes primaries, ShardRecord record) {
        this.primaries = primaries;
        this.record = record;
        this.field = TargetStore.checkpointField(record.shardNumber()) + ":sign";
        this.expectedValue = computeValue();
        this.slots = slotsOf(primaries);
    }

    private static int[] slotsOf(TargetNodes primaries) {
        return IntStream.range(0, primaries.isSharded() ? KeySlot.COUNT / SLOT_STRIDE : 1)
                .map(canary -> canary * SLOT_STRIDE)
                .toArray();
    }

    /** Whether the target has any hash with canaries. Needs no record of the copy. */
    public static boolean existAny(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        CompletableFuture<List<Reply>> replies = primaries.sendToSlots(
                slotsOf(primaries),
                slot -> RespCommand.of("EXISTS", primaries.metadataKeys().checkpointKey(slot)));
        return primaries.await(replies, "EXISTS").stream().anyMatch(reply -> reply.number(0) > 0);
    }

    private String computeValue() {
        return record.copyId() + primaries.runIdsWithoutReplicationId();
    }

    public void write() throws RetryLaterException, InterruptedException {
        primaries.await(
                primaries.sendToSlots(slots, slot -> RespCommand.of("HSET", hashOf(slot), field, expectedValue)),
                "HSET");
    }

    /** Writes the shard's latest progress record beside each canary. */
    void writeRecord(ShardRecord latest) throws RetryLaterException, InterruptedException {
        String text = latest.toString();
        Map<TargetNode, List<RespCommand>> commandsByNode = new HashMap<>();
        for (int slot : slots) {
            RespCommand write = RespCommand.of("HSET", hashOf(slot), recordField(), text);
            List<RespCommand> commands =
                    commandsByNode.computeIfAbsent(primaries.nodeOf(slot), node -> new ArrayList<>());
            // If its default user may not write, a restarting server skips the transactions in its AOF, and so loses
            // copied data. To reveal that, each node's first record is written in a transaction too. It is written
            // twice, since a transaction of one write is logged as a plain command.
            commands.addAll(commands.isEmpty() ? List.of(MULTI, write, write, EXEC) : List.of(write));
        }
        List<CompletableFuture<List<Reply>>> sent = new ArrayList<>();
        commandsByNode.forEach((node, commands) -> sent.add(node.connection().sendAll(commands)));
        for (CompletableFuture<List<Reply>> replies : sent) {
            primaries.await(replies, "HSET");
        }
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
        CompletableFuture<List<Reply>> replies = sendRead(field);
        CompletableFuture<List<Reply>> storedRecords = sendRead(recordField());
        requireAll(primaries.await(replies, "HGET"));
        ShardRecord earliest = record;
        for (Reply reply : primaries.await(storedRecords, "HGET")) {
            String text = reply.string();
            if (text == null) {
                throw new DivergenceException(DATA_LOST_MESSAGE);
            }
            // Takes the lower progress of the two, or throws if replaying the stream cannot close the gap.
            earliest = ShardRecord.parse(record.shardNumber(), text, primaries.metadataKeys())
                    .resumePointGiven(earliest);
        }
        return earliest;
    }

    /** Checks once a second, without waiting, and throws {@link DivergenceException} if a canary was missing. */
    void poll(long nowNanos) {
        CompletableFuture<List<Reply>> replies = pendingPoll;
        if (replies == null && nowNanos - lastPollNanos >= POLL_NANOS) {
            if (!expectedValue.equals(computeValue())) {
                throw new DivergenceException(
                        "the target server was replaced, and the new server may be missing writes");
            }
            lastPollNanos = nowNanos;
            pendingPoll = sendRead(field);
        } else if (replies != null && replies.isDone()) {
            if (!replies.isCompletedExceptionally()) {
                requireAll(replies.join());
            }
            pendingPoll = null;
        }
    }

    private CompletableFuture<List<Reply>> sendRead(String fieldName) {
        return primaries.sendToSlots(slots, slot -> RespCommand.of("HGET", hashOf(slot), fieldName));
    }

    private String hashOf(int slot) {
        return primaries.metadataKeys().checkpointKey(slot);
    }

    /** An error reply proves nothing, and is ignored. */
    private void requireAll(List<Reply> replies) {
        for (Reply reply : replies) {
            if (!(reply instanceof Reply.Failure) && !expectedValue.equals(reply.string())) {
                throw new DivergenceException(DATA_LOST_MESSAGE);
            }
        }
    }
}
