package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.SelectionOverlap;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.topology.internal.CutOverMarks;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A marker stored in the target by a cut-over. It prevents a restarted copy from overwriting the keys that were handed over. Immutable.
 *
 * @param selection the keys that the copy wrote
 * @param time of the cut-over, in whole seconds
 * @param copyName empty for an unnamed copy
 * @param source for messages, without secrets
 */
public record CutOverMark(KeySelection selection, Instant time, String copyName, String source) {
    /* The marks of all copies are the fields of one hash, so a copy of any name finds those that concern its keys. A field's name is the
     * selection. Its value is "TIME COPY_NAME SOURCE", to which CutOverMarks adds replication IDs.
     *
     * The option that overrides a mark names its time. So an option that stays in a service's configuration does not override the mark of a
     * later cut-over. */

    /** @param shards their replication IDs are stored, by which a running client of the source recognises the target as its successor */
    public RespCommand writeCommand(List<ShardRecord> shards) {
        String value = CutOverMarks.withReplicationIds(
                time + " " + copyName + " " + source,
                shards.stream().map(ShardRecord::replicationId).toList());
        return RespCommand.of("HSET", MetadataKeys.cutOverMarksKey(), selection.toString(), value);
    }

    public RespCommand deleteCommand() {
        return RespCommand.of("HDEL", MetadataKeys.cutOverMarksKey(), selection.toString());
    }

    /** @param node the owner of slot 0 */
    public static List<CutOverMark> read(ServerConnection node) throws RetryLaterException, InterruptedException {
        List<CutOverMark> marks = new ArrayList<>();
        for (Map.Entry<String, Reply> field :
                node.call("HGETALL", MetadataKeys.cutOverMarksKey()).fields().entrySet()) {
            String value = String.valueOf(field.getValue().string());
            String[] parts = CutOverMarks.withoutReplicationIds(value).split(" ", 3);
            try {
                marks.add(new CutOverMark(
                        KeySelection.parse(field.getKey()), Instant.parse(parts[0]), parts[1], parts[2]));
            } catch (IllegalArgumentException | IndexOutOfBoundsException | DateTimeException e) {
                throw new OperatorNeededException(
                        "Cannot parse the cut-over marker on the target. If no application uses the target,"
                                + " delete the marker with: DEL '" + MetadataKeys.cutOverMarksKey() + "'",
                        e);
            }
        }
        return marks;
    }

    /** The latest of the marks that copies of this name have left. */
    public static Optional<CutOverMark> latestOf(MetadataKeys metadataKeys, List<CutOverMark> marks) {
        return marks.stream()
                .filter(mark -> mark.copyName.equals(metadataKeys.name()))
                .max(Comparator.comparing(CutOverMark::time));
    }

    /** Whether a copy with these options could change the marked keys. */
    public boolean conflictsWith(CopyOptions options) {
        boolean flushes = options.existing == Existing.WIPE
                && !options.selection.metadataKeys().isNamed();
        return flushes
                || selection.toString().equals(options.selection.toString())
                || SelectionOverlap.findCollision(options.selection, selection) != null;
    }

    /** Why a copy with these options must not write to the target that has these marks, and what to do; null if it may. */
    public static @Nullable String rejectionReason(List<CutOverMark> marks, CopyOptions options) {
        return marks.stream()
                .filter(mark -> mark.conflictsWith(options) && mark.time.isAfter(options.overwritesCutOverUpTo))
                .max(Comparator.comparing(CutOverMark::time))
                .map(mark -> "Cannot sync: a cut-over from " + mark.source + " to this target completed at "
                        + mark.time
                        + ", and syncing would overwrite what the application has written since. Nothing was"
                        + " overwritten. Disable any automatic restart of this sync. To overwrite the target, add"
                        + " --overwrite-cut-over " + mark.time)
                .orElse(null);
    }
}
