package dev.lockstep.sync.internal.sink;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Reads and writes the copy's records in the target: the progress of each slot and of each source shard. Confined to one thread. */
public final class TargetStore {

    private static final int PAGE_SLOTS = 2_048;

    private final TargetNodes primaries;
    private final ServerConnection records;
    private @Nullable Canaries canaries;

    public TargetStore(TargetNodes primaries) {
        this.primaries = primaries;
        this.records = primaries.records();
    }

    /** Null if the target has no record of the shard. */
    @Nullable
    public ShardRecord record(int shardNumber) throws RetryLaterException, InterruptedException {
        String text = records.ask("HGET", own().records(), Integer.toString(shardNumber))
                .string();
        return text == null ? null : ShardRecord.parse(shardNumber, text, own());
    }

    /** A member gets only its own records of shards. */
    public CopyRecord storedRecord() throws RetryLaterException, InterruptedException {
        return storedRecord(records, own()).of(primaries.member());
    }

    public static CopyRecord storedRecord(ServerConnection records, OwnKeys own)
            throws RetryLaterException, InterruptedException {
        return CopyRecord.of(records.ask("HGETALL", own.records()), own);
    }

    /** Records the selection and the source. Must precede the record of any shard. */
    public void write(Selection selection, DeploymentIdentity source) throws RetryLaterException, InterruptedException {
        records.ask(
                "HSET",
                own().records(),
                CopyRecord.SELECTION,
                selection.toString(),
                CopyRecord.SOURCE,
                source.toString(),
                CopyRecord.FORMAT,
                Integer.toString(primaries.member().isOnly() ? CopyRecord.WITHOUT_MEMBERS : CopyRecord.WITH_MEMBERS));
    }

    /** Deletes the records, which makes the copy's other keys meaningless. */
    public void forgetCopy() throws RetryLaterException, InterruptedException {
        records.ask("DEL", own().records(), own().checkpoints(0));
    }

    public void forget(int shardNumber) throws RetryLaterException, InterruptedException {
        records.ask("HDEL", own().records(), Integer.toString(shardNumber));
    }

    /** Deletes the records of all shards of this process, so that each gets a new full copy. The copied data stays. */
    public void forgetAll() throws RetryLaterException, InterruptedException {
        List<String> words = new ArrayList<>(List.of("HDEL", own().records()));
        storedRecord().shards().forEach(record -> words.add(Integer.toString(record.shardNumber())));
        if (words.size() > 2) {
            records.ask(CommandWords.of(words.toArray(String[]::new)));
        }
    }

    /** Writes a shard's record, first beside the {@link Canaries}. */
    public void write(ShardRecord record) throws RetryLaterException, InterruptedException {
        if (canaries != null) {
            canaries.writeRecord(record);
        }
        // The target may have been emptied. Without the selection, the next start would take this for a copy of all
        // keys.
        records.ask(
                "HSET",
                own().records(),
                Integer.toString(record.shardNumber()),
                record.toString(),
                CopyRecord.BEGUN,
                "1",
                CopyRecord.SELECTION,
                primaries.selection().toString());
    }

    /** Call it in each session, since the target may have been emptied. See {@link CopyLiveness}. */
    public void markRunning() throws RetryLaterException, InterruptedException {
        CopyLiveness.markRunning(records, own(), primaries.member());
    }

    public OwnKeys own() {
        return primaries.own();
    }

    /** The connection to the node that has the records, and all other own keys of slot 0. */
    public ServerConnection records() {
        return records;
    }

    /** The offset of each slot that this source shard has written to since its last full copy. */
    public Map<Integer, Long> checkpoints(ShardRecord record) throws RetryLaterException, InterruptedException {
        Map<Integer, Long> offsets = new HashMap<>();
        int slots = primaries.isSharded() ? KeySlot.COUNT : 1;
        String field = field(record.shardNumber());
        // In pages, since all shards ask at the same time.
        int page = primaries.distance().batch(PAGE_SLOTS);
        for (int first = 0; first < slots; first += page) {
            int[] asked = IntStream.range(first, Math.min(slots, first + page)).toArray();
            List<Reply> replies = primaries.await(
                    primaries.sendToSlots(asked, slot -> CommandWords.of("HGET", own().checkpoints(slot), field)),
                    "HGET");
            for (int i = 0; i < asked.length; i++) {
                SlotCheckpoint checkpoint = SlotCheckpoint.parse(replies.get(i).bytes(), own());
                if (checkpoint != null && checkpoint.copyId() == record.copyId()) {
                    offsets.put(asked[i], checkpoint.offset());
                }
            }
        }
        return offsets;
    }

    /** Makes {@link #pollCanaries} check the canaries of this full copy. */
    public Canaries watch(ShardRecord record) {
        Canaries watched = new Canaries(primaries, record);
        canaries = watched;
        return watched;
    }

    /** @throws DivergenceException if the target has lost data that the copy wrote */
    public void pollCanaries(long now) {
        if (canaries != null) {
            canaries.poll(now);
        }
    }

    /** The name of a source shard's checkpoint in the hash of a slot. */
    static String field(int shardNumber) {
        return Integer.toString(shardNumber);
    }

    public static byte[] fieldBytes(int shardNumber) {
        return ascii(field(shardNumber));
    }
}
