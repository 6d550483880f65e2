package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.key.SlotImport;
import dev.lockstep.sync.internal.transfer.server.ClientLine;
import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The progress of one source shard's copy, as stored in the target. A copy first transfers a snapshot (the full copy), and then applies the
 * replication stream. The record may lag behind the target's data, but is never ahead. Immutable.
 *
 * @param shardNumber a stable number that identifies the source shard
 * @param copyId a random id of the full copy
 * @param phase the stage at which the copy resumes
 * @param replicationId the replication id to which the offset belongs
 * @param offset the replication offset at which the stream resumes. It starts at the snapshot's offset, and advances as every slot of the
 *     target applies the stream.
 * @param database the database that the stream has selected at that offset
 * @param snapshotPosition the position in the snapshot before which everything has been copied
 * @param repairs how often single keys have been copied again since the full copy
 * @param snapshotId the id of the snapshot to which {@code snapshotPosition} belongs
 * @param slots the slots whose writes this shard's stream carries, as far as it has been applied
 * @param imports the atomic slot imports that are running at the offset
 */
public record ShardRecord(
        int shardNumber,
        long copyId,
        Phase phase,
        String replicationId,
        long offset,
        int database,
        long snapshotPosition,
        int repairs,
        String snapshotId,
        List<SlotRange> slots,
        List<SlotImport> imports) {

    /** What a key-by-key copy, which has no snapshot, stores as the snapshot id. */
    public static final String KEYWISE = "keywise";

    // The stored text is "name=value" words. These four names differ from the components, and must stay as they are.
    private static final String COPY_ID_FIELD = "generation";
    private static final String REPLICATION_ID_FIELD = "history";
    private static final String SNAPSHOT_POSITION_FIELD = "mark";
    private static final String REPAIRS_FIELD = "mends";

    /** Where the work resumes. The phase goes back if work must be repeated. */
    public enum Phase {
        /** The snapshot is being copied. */
        COPY,
        /**
         * The target holds the snapshot, and the stream is being applied. Expiry times are extended, so that no key expires before its
         * renewal arrives.
         */
        CATCH_UP,
        /** The target has been live, and lags now: some expiry times are extended, and some keys may have expired too early. */
        BEHIND,
        /** The target has caught up or its source is silent, and its expiry times are the true ones. */
        LIVE,
        /** The target has been seen to differ: only a full copy helps. */
        DIVERGED
    }

    public ShardRecord {
        slots = List.copyOf(slots);
        imports = List.copyOf(imports);
    }

    /** Whether this record belongs to a key-by-key copy, which scans the source instead of using PSYNC. */
    public boolean isKeywise() {
        return snapshotId.equals(KEYWISE);
    }

    public ShardRecord withPhase(Phase next) {
        return atSameOffset(next, snapshotPosition, repairs, slots, imports);
    }

    public ShardRecord withPosition(String newReplicationId, long newOffset, int newDatabase) {
        return new ShardRecord(
                shardNumber,
                copyId,
                phase,
                newReplicationId,
                newOffset,
                newDatabase,
                snapshotPosition,
                repairs,
                snapshotId,
                slots,
                imports);
    }

    public ShardRecord withSlots(List<SlotRange> newSlots) {
        return atSameOffset(phase, snapshotPosition, repairs, newSlots, imports);
    }

    public ShardRecord withImports(List<SlotImport> newImports) {
        return atSameOffset(phase, snapshotPosition, repairs, slots, newImports);
    }

    public ShardRecord withSnapshotPosition(long newPosition) {
        return atSameOffset(phase, newPosition, repairs, slots, imports);
    }

    public ShardRecord withRepairCounted() {
        return atSameOffset(phase, snapshotPosition, repairs + 1, slots, imports);
    }

    /** A record of the same full copy, at the same offset of the stream. */
    private ShardRecord atSameOffset(
            Phase phase, long snapshotPosition, int repairs, List<SlotRange> slots, List<SlotImport> imports) {
        return new ShardRecord(
                shardNumber,
                copyId,
                phase,
                replicationId,
                offset,
                database,
                snapshotPosition,
                repairs,
                snapshotId,
                slots,
                imports);
    }

    /**
     * Returns the record to resume from, if a target server holds only the data that this record describes. The result has the lower
     * offset, snapshot position and phase of the two records.
     *
     * @param latest the shard's current record. The two are not written atomically, so it may also be one update behind this record.
     * @throws DivergenceException if replaying the stream cannot restore the lost data: a full copy, a repair or a slot move came in
     *     between
     */
    ShardRecord resumePointGiven(ShardRecord latest) {
        boolean isOlder = offset < latest.offset;
        if (copyId != latest.copyId || repairs < latest.repairs || (isOlder && !slots.equals(latest.slots))) {
            throw new DivergenceException("a target server restarted with data that is too old to resume from");
        }
        ShardRecord earlier = isOlder ? this : latest;
        return earlier.withSnapshotPosition(Math.min(snapshotPosition, latest.snapshotPosition))
                .withPhase(phase.compareTo(latest.phase) < 0 ? phase : latest.phase);
    }

    /**
     * Reads what {@link #toString()} wrote.
     *
     * @throws OperatorNeededException if it is something else
     */
    public static ShardRecord parse(int shardNumber, String text, MetadataKeys metadataKeys) {
        Map<String, String> fields = ClientLine.fields(text);
        try {
            return new ShardRecord(
                    shardNumber,
                    Long.parseLong(field(fields, COPY_ID_FIELD)),
                    parsePhase(field(fields, "phase")),
                    field(fields, REPLICATION_ID_FIELD),
                    Long.parseLong(field(fields, "offset")),
                    Integer.parseInt(field(fields, "database")),
                    Long.parseLong(field(fields, SNAPSHOT_POSITION_FIELD)),
                    Integer.parseInt(field(fields, REPAIRS_FIELD)),
                    field(fields, "snapshot"),
                    parseRanges(field(fields, "slots")),
                    parseImports(fields.getOrDefault("imports", "")));
        } catch (IllegalArgumentException e) {
            throw new OperatorNeededException(
                    "Cannot parse the target's shard record number " + shardNumber + ": \"" + text + "\" ("
                            + (e instanceof NumberFormatException ? "invalid number" : e.getMessage())
                            + "). The record may have been written by a newer version. To start a new full copy, "
                            + metadataKeys.startOverAdvice(),
                    e);
        }
    }

    private static Phase parsePhase(String name) {
        try {
            return Phase.valueOf(name);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException("unknown phase " + name, e);
        }
    }

    private static String field(Map<String, String> fields, String name) {
        String value = fields.get(name);
        if (value == null) {
            throw new IllegalArgumentException("missing field " + name);
        }
        return value;
    }

    private static List<SlotImport> parseImports(String text) {
        List<SlotImport> imports = new ArrayList<>();
        for (String each : text.isEmpty() ? new String[0] : text.split(";", -1)) {
            String[] parts = each.split(":", -1);
            if (parts.length != 3) {
                throw new IllegalArgumentException("invalid import entry: expected NAME:SOURCE:SLOTS");
            }
            imports.add(new SlotImport(parts[0], parts[1], parseRanges(parts[2])));
        }
        return imports;
    }

    private String formatImports() {
        return imports.isEmpty()
                ? ""
                : imports.stream()
                        .map(each -> each.name() + ":" + each.sourceId() + ":" + formatRanges(each.slots()))
                        .collect(Collectors.joining(";", " imports=", ""));
    }

    /** The opposite of {@link #formatRanges}. */
    public static List<SlotRange> parseRanges(String text) {
        return Stream.of(text.split(",", -1))
                .filter(range -> !range.isEmpty())
                .map(ShardRecord::parseRange)
                .toList();
    }

    public static String formatRanges(List<SlotRange> slots) {
        return slots.stream().map(range -> range.first() + "-" + range.last()).collect(Collectors.joining(","));
    }

    private static SlotRange parseRange(String text) {
        int dash = text.indexOf('-');
        return new SlotRange(Integer.parseInt(text.substring(0, dash)), Integer.parseInt(text.substring(dash + 1)));
    }

    @Override
    public String toString() {
        return String.join(
                        " ",
                        COPY_ID_FIELD + "=" + copyId,
                        "phase=" + phase,
                        REPLICATION_ID_FIELD + "=" + replicationId,
                        "offset=" + offset,
                        "database=" + database,
                        SNAPSHOT_POSITION_FIELD + "=" + snapshotPosition,
                        REPAIRS_FIELD + "=" + repairs,
                        "snapshot=" + snapshotId,
                        "slots=" + formatRanges(slots))
                + formatImports();
    }
}
