package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.topology.SlotRange;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The target's record of one source shard: the offset from which its stream must be read again, or the progress of its full copy.
 * It may lag behind the target's data, but is never ahead. Immutable.
 *
 * @param shardNumber a number that stays with the source shard
 * @param copyId a random id of the full copy
 * @param phase whether the full copy is done
 * @param history the replication id to which the offset belongs
 * @param offset that of the snapshot; later the offset that every slot of the target has reached
 * @param database the one selected at that offset
 * @param copiedTo the position in the snapshot before which everything has been copied
 * @param repairs how often single keys have been repaired since the full copy
 * @param snapshot the id of the snapshot to which {@code copiedTo} belongs
 * @param slots the slots that its stream covers, as far as it has been applied: see {@code Custody}
 */
public record ShardRecord(
        int shardNumber,
        long copyId,
        Phase phase,
        String history,
        long offset,
        int database,
        long copiedTo,
        int repairs,
        String snapshot,
        List<SlotRange> slots) {

    /** What a copy key by key stores in place of the id of a snapshot. */
    public static final String KEYWISE = "keywise";

    /** Where the work resumes. The phase goes back if work must be repeated. */
    public enum Phase {
        /** The snapshot is being copied. */
        COPY,
        /** The target holds the snapshot, and takes units of the stream; expiry times have grace. */
        CATCH_UP,
        /** The target has been live, and is behind: some expiry times have grace, and some keys may be gone too early. */
        BEHIND,
        /** The target has been in step, expiry times are true. */
        LIVE,
        /** The target has been seen to differ: only a full copy helps. */
        DIVERGED
    }

    public ShardRecord {
        slots = List.copyOf(slots);
    }

    /** Whether a copy key by key wrote this record. */
    public boolean isKeywise() {
        return snapshot.equals(KEYWISE);
    }

    public ShardRecord in(Phase next) {
        return new ShardRecord(
                shardNumber, copyId, next, history, offset, database, copiedTo, repairs, snapshot, slots);
    }

    public ShardRecord at(String newHistory, long newOffset, int newDatabase) {
        return new ShardRecord(
                shardNumber, copyId, phase, newHistory, newOffset, newDatabase, copiedTo, repairs, snapshot, slots);
    }

    public ShardRecord owning(List<SlotRange> newSlots) {
        return new ShardRecord(
                shardNumber, copyId, phase, history, offset, database, copiedTo, repairs, snapshot, newSlots);
    }

    public ShardRecord copiedTo(long newCopiedTo) {
        return new ShardRecord(
                shardNumber, copyId, phase, history, offset, database, newCopiedTo, repairs, snapshot, slots);
    }

    public ShardRecord repaired() {
        return new ShardRecord(
                shardNumber, copyId, phase, history, offset, database, copiedTo, repairs + 1, snapshot, slots);
    }

    /**
     * The record to resume from, if a server of the target has only the data that it had when this record was written.
     *
     * @param latest written after this, or right before it
     * @throws DivergenceException if the stream cannot restore what that server lacks
     */
    ShardRecord earliestWith(ShardRecord latest) {
        boolean isOlder = offset < latest.offset;
        if (copyId != latest.copyId || repairs < latest.repairs || (isOlder && !slots.equals(latest.slots))) {
            throw new DivergenceException(
                    "a server of the target has come back with data that is too old to continue from");
        }
        ShardRecord earlier = isOlder ? this : latest;
        return earlier.copiedTo(Math.min(copiedTo, latest.copiedTo))
                .in(phase.compareTo(latest.phase) < 0 ? phase : latest.phase);
    }

    /**
     * Reads what {@link #toString()} wrote.
     *
     * @throws OperatorNeededException if it is something else
     */
    public static ShardRecord parse(int shardNumber, String text, OwnKeys own) {
        Map<String, String> fields = new HashMap<>();
        for (String word : text.split(" ", -1)) {
            int equals = word.indexOf('=');
            if (equals > 0) {
                fields.put(word.substring(0, equals), word.substring(equals + 1));
            }
        }
        try {
            return new ShardRecord(
                    shardNumber,
                    Long.parseLong(field(fields, "generation")),
                    Phase.valueOf(field(fields, "phase")),
                    field(fields, "history"),
                    Long.parseLong(field(fields, "offset")),
                    Integer.parseInt(field(fields, "database")),
                    Long.parseLong(field(fields, "mark")),
                    Integer.parseInt(field(fields, "mends")),
                    field(fields, "snapshot"),
                    ranges(field(fields, "slots")));
        } catch (IllegalArgumentException e) {
            throw new OperatorNeededException(
                    "The target's record of source shard " + shardNumber + " says \"" + text
                            + "\", which cannot be read ("
                            + e.getMessage() + "). Was it written by a newer version? Delete the keys that begin with "
                            + own.prefix() + " for a new full copy",
                    e);
        }
    }

    private static String field(Map<String, String> fields, String name) {
        String value = fields.get(name);
        if (value == null) {
            throw new IllegalArgumentException("it has no " + name);
        }
        return value;
    }

    /** The opposite of {@link #text}. */
    static List<SlotRange> ranges(String text) {
        return Stream.of(text.split(",", -1))
                .filter(range -> !range.isEmpty())
                .map(ShardRecord::range)
                .toList();
    }

    static String text(List<SlotRange> slots) {
        return slots.stream().map(range -> range.first() + "-" + range.last()).collect(Collectors.joining(","));
    }

    private static SlotRange range(String text) {
        int dash = text.indexOf('-');
        return new SlotRange(Integer.parseInt(text.substring(0, dash)), Integer.parseInt(text.substring(dash + 1)));
    }

    @Override
    public String toString() {
        return "generation=" + copyId + " phase=" + phase + " history=" + history
                + " offset=" + offset + " database=" + database + " mark=" + copiedTo + " mends=" + repairs
                + " snapshot="
                + snapshot + " slots="
                + text(slots);
    }
}
