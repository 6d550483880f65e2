package dev.lockstep.sync.internal.transfer.state;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.transfer.server.DeploymentIdentity;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes the progress that a copy stores in its target, so that it can resume after a restart: one hash of records, and a hash of
 * checkpoints in each slot. Checkpoints are valid only for one full copy. Confined to one thread.
 */
public final class TargetStore {

    private static final int PAGE_SLOTS = 2_048;

    private final TargetNodes primaries;
    private final ServerConnection connection;
    /** Null until {@link #watchCanaries} is called. */
    private @Nullable Canaries canaries;

    public TargetStore(TargetNodes primaries) {
        this.primaries = primaries;
        this.connection = primaries.recordsConnection();
    }

    /** Null if the target has no record of the shard. */
    public @Nullable ShardRecord readShardRecord(int shardNumber) throws RetryLaterException, InterruptedException {
        String text = connection
                .call("HGET", metadataKeys().recordsKey(), Integer.toString(shardNumber))
                .string();
        return text == null ? null : ShardRecord.parse(shardNumber, text, metadataKeys());
    }

    /** If several members share the copy, returns only this member's shards. */
    public CopyRecord readCopyRecord() throws RetryLaterException, InterruptedException {
        return readCopyRecord(connection, metadataKeys()).forMember(primaries.member());
    }

    public static CopyRecord readCopyRecord(ServerConnection connection, MetadataKeys metadataKeys)
            throws RetryLaterException, InterruptedException {
        return CopyRecord.parse(connection.call("HGETALL", metadataKeys.recordsKey()), metadataKeys);
    }

    /** Records which keys are copied, and from which source. Call it before any shard's record is written. */
    public void write(KeySelection selection, DeploymentIdentity source)
            throws RetryLaterException, InterruptedException {
        int format = primaries.member().isOnly() ? CopyRecord.FORMAT_WITHOUT_MEMBERS : CopyRecord.FORMAT_WITH_MEMBERS;
        connection.call(
                "HSET",
                metadataKeys().recordsKey(),
                CopyRecord.SELECTION_FIELD,
                selection.toString(),
                CopyRecord.SOURCE_FIELD,
                source.toString(),
                CopyRecord.FORMAT_FIELD,
                Integer.toString(format));
    }

    /** Records that the target's selected keys are this copy's, so that a restart needs no consent to replace them. */
    public void markStarted() throws RetryLaterException, InterruptedException {
        connection.call("HSET", metadataKeys().recordsKey(), CopyRecord.STARTED_FIELD, "1");
    }

    /** Deletes the records, which makes the copy's other keys meaningless. */
    public void deleteCopyRecords() throws RetryLaterException, InterruptedException {
        connection.call("DEL", metadataKeys().recordsKey(), metadataKeys().checkpointKey(0));
    }

    public void deleteShardRecord(int shardNumber) throws RetryLaterException, InterruptedException {
        connection.call("HDEL", metadataKeys().recordsKey(), Integer.toString(shardNumber));
    }

    /** Deletes the records of all shards of this process, so that each gets a new full copy. The copied data stays. */
    public void deleteAllShardRecords() throws RetryLaterException, InterruptedException {
        List<String> args = new ArrayList<>(List.of("HDEL", metadataKeys().recordsKey()));
        readCopyRecord().shards().forEach(record -> args.add(Integer.toString(record.shardNumber())));
        if (args.size() > 2) {
            connection.call(RespCommand.of(args.toArray(String[]::new)));
        }
    }

    /** Writes a shard's record. It is first stored beside each canary, where it shows how far a server with old data had got. */
    public void write(ShardRecord record) throws RetryLaterException, InterruptedException {
        if (canaries != null) {
            canaries.writeRecord(record);
        }
        // The selection is written again because the target may have been emptied. Without it, the next start would
        // assume that all keys are copied.
        connection.call(
                "HSET",
                metadataKeys().recordsKey(),
                Integer.toString(record.shardNumber()),
                record.toString(),
                CopyRecord.STARTED_FIELD,
                "1",
                CopyRecord.SELECTION_FIELD,
                primaries.selection().toString());
    }

    /** Records that this process is copying. Call it after each reconnect, since the target may have been emptied. */
    public void markRunning() throws RetryLaterException, InterruptedException {
        CopyLiveness.markRunning(connection, metadataKeys(), primaries.member());
    }

    public MetadataKeys metadataKeys() {
        return primaries.metadataKeys();
    }

    public ServerConnection connection() {
        return connection;
    }

    /** The offset of each slot that this source shard has written to since its last full copy. */
    public Map<Integer, Long> readCheckpoints(ShardRecord record) throws RetryLaterException, InterruptedException {
        Map<Integer, Long> offsets = new HashMap<>();
        int slots = primaries.isSharded() ? KeySlot.COUNT : 1;
        String field = checkpointField(record.shardNumber());
        // In pages, since all shards ask at the same time.
        int pageSize = primaries.roundTripTime().scaleBatchSize(PAGE_SLOTS);
        for (int first = 0; first < slots; first += pageSize) {
            int[] pageSlots =
                    IntStream.range(first, Math.min(slots, first + pageSize)).toArray();
            CompletableFuture<List<Reply>> sent = primaries.sendToSlots(
                    pageSlots, slot -> RespCommand.of("HGET", metadataKeys().checkpointKey(slot), field));
            List<Reply> replies = primaries.await(sent, "HGET");
            for (int i = 0; i < pageSlots.length; i++) {
                SlotCheckpoint checkpoint = SlotCheckpoint.parse(replies.get(i).bytes(), metadataKeys());
                if (checkpoint != null && checkpoint.copyId() == record.copyId()) {
                    offsets.put(pageSlots[i], checkpoint.offset());
                }
            }
        }
        return offsets;
    }

    /** Makes {@link #pollCanaries} check the canaries of this full copy. */
    public Canaries watchCanaries(ShardRecord record) {
        canaries = new Canaries(primaries, record);
        return canaries;
    }

    /** @throws DivergenceException if the target has lost data that the copy wrote */
    public void pollCanaries(long nowNanos) {
        if (canaries != null) {
            canaries.poll(nowNanos);
        }
    }

    /** The name of a source shard's checkpoint in the hash of a slot. */
    static String checkpointField(int shardNumber) {
        return Integer.toString(shardNumber);
    }

    public static byte[] checkpointFieldBytes(int shardNumber) {
        return ascii(checkpointField(shardNumber));
    }
}
