package dev.lockstep.sync.internal.outlet;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.Words;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Replies;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.trouble.Divergence;
import dev.lockstep.sync.internal.trouble.Setback;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes what a target remembers of the copies that are made into it: how far each slot has come, and each source
 * shard. Confined to one thread.
 */
public final class TargetStore {

    private final Outlets outlets;
    private final Replies records;
    private @Nullable Canaries signs;

    public TargetStore(Outlets outlets) {
        this.outlets = outlets;
        this.records = outlets.records().replies();
    }

    /** What is remembered of a source shard; null if nothing is. */
    @Nullable
    public ShardRecord record(int lane) throws Setback, InterruptedException {
        String text = Replies.text(records.ask(Words.of("HGET", OwnKeys.RECORDS, Integer.toString(lane))));
        return text == null ? null : ShardRecord.parse(lane, text);
    }

    /** All that is remembered. */
    public static CopyMemory memory(Replies records) throws Setback, InterruptedException {
        return CopyMemory.of(records.ask(Words.of("HGETALL", OwnKeys.RECORDS)));
    }

    /** Remembers what is copied from where, to be done before any source shard is remembered. */
    public void write(Selection selection, DeploymentIdentity source) throws Setback, InterruptedException {
        records.ask(Words.of(
                "HSET",
                OwnKeys.RECORDS,
                CopyMemory.SELECTION,
                selection.toString(),
                CopyMemory.SOURCE,
                source.toString(),
                CopyMemory.FORMAT,
                Integer.toString(CopyMemory.LATEST)));
    }

    /** Forgets the copy. What others of its keys say is of no use any more. */
    public void forgetCopy() throws Setback, InterruptedException {
        records.ask(Words.of("DEL", OwnKeys.RECORDS, Notes.KEY));
    }

    /** Forgets a source shard. */
    public void forget(int lane) throws Setback, InterruptedException {
        records.ask(Words.of("HDEL", OwnKeys.RECORDS, Integer.toString(lane)));
    }

    /** Forgets all source shards, so that each is copied anew. What of them is copied stays as it is. */
    public void forgetAll() throws Setback, InterruptedException {
        List<String> words = new ArrayList<>(List.of("HDEL", OwnKeys.RECORDS));
        memory(records).lanes().forEach(record -> words.add(Integer.toString(record.lane())));
        if (words.size() > 2) {
            records.ask(Words.of(
                    words.toArray(String[]::new))); // at once: those that are left would go on without the others
        }
    }

    /** Remembers a source shard; first all over the target, see {@link Canaries}. */
    public void write(ShardRecord record) throws Setback, InterruptedException {
        if (signs != null) {
            signs.remember(record);
        }
        records.ask(Words.of(
                "HSET", OwnKeys.RECORDS, Integer.toString(record.lane()), record.toString(), CopyMemory.BEGUN, "1"));
    }

    /** To be asked for what else is kept beside the records. */
    public Replies records() {
        return records;
    }

    /** How far each slot has come that has taken something of this source shard since its last full copy. */
    public Map<Integer, Long> checkpoints(ShardRecord record) throws Setback, InterruptedException {
        Map<Integer, Long> offsets = new HashMap<>();
        int slots = outlets.isSharded() ? KeySlot.COUNT : 1;
        String field = field(record.lane());
        List<CompletableFuture<Reply>> asked = new ArrayList<>(slots);
        for (int slot = 0; slot < slots; slot++) {
            asked.add(outlets.of(slot).replies().send(Words.of("HGET", OwnKeys.checkpoints(slot), field)));
        }
        for (int slot = 0; slot < slots; slot++) {
            Checkpoint checkpoint = Checkpoint.parse(Replies.bytes(records.await(asked.get(slot), Words.of("HGET"))));
            if (checkpoint != null && checkpoint.copyId() == record.copyId()) {
                offsets.put(slot, checkpoint.offset());
            }
        }
        return offsets;
    }

    /** From now on {@link #turn} looks whether the signs of this full copy are there. */
    public Canaries watch(ShardRecord record) {
        Canaries those = new Canaries(outlets, record);
        signs = those;
        return those;
    }

    /** @throws Divergence if the target has lost what it was given */
    public void turn(long now) {
        if (signs != null) {
            signs.turn(now);
        }
    }

    /** The name of a source shard's checkpoint in the hash of a slot. */
    static String field(int lane) {
        return Integer.toString(lane);
    }

    public static byte[] fieldBytes(int lane) {
        return ascii(field(lane));
    }
}
