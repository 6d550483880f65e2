package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.Existing;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Overlap;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Says in a target that a cut-over has handed these keys to the application, so that no restarted copy overwrites them. Immutable.
 *
 * @param selection the keys that the copy wrote
 * @param time of the cut-over, in whole seconds
 * @param copyName empty for a copy without a name
 * @param source for messages, without secrets
 */
public record CutOverMark(Selection selection, Instant time, String copyName, String source) {
    /* The marks of all copies are the fields of one hash, so a copy of any name finds those that concern its keys.
     *
     * The option that overrides a mark names its time. So an option that stays in a service's configuration does not override the
     * mark of a later cut-over. */

    /** The command that leaves this mark. */
    public CommandWords writing() {
        return CommandWords.of("HSET", OwnKeys.marks(), selection.toString(), time + " " + copyName + " " + source);
    }

    public CommandWords removing() {
        return CommandWords.of("HDEL", OwnKeys.marks(), selection.toString());
    }

    /** @param node the owner of slot 0 */
    public static List<CutOverMark> read(ServerConnection node) throws RetryLaterException, InterruptedException {
        List<CutOverMark> marks = new ArrayList<>();
        for (Map.Entry<String, Reply> field :
                node.ask("HGETALL", OwnKeys.marks()).fields().entrySet()) {
            String[] words = String.valueOf(field.getValue().string()).split(" ", 3);
            try {
                marks.add(
                        new CutOverMark(Selection.parse(field.getKey()), Instant.parse(words[0]), words[1], words[2]));
            } catch (IllegalArgumentException | IndexOutOfBoundsException | DateTimeException e) {
                throw new OperatorNeededException(
                        "The target has the mark of a cut-over, which cannot be read. If no application uses the"
                                + " target, run this there: DEL '" + OwnKeys.marks() + "'",
                        e);
            }
        }
        return marks;
    }

    /** The latest of the marks that copies of this name have left. */
    public static Optional<CutOverMark> latestOf(OwnKeys own, List<CutOverMark> marks) {
        return marks.stream()
                .filter(mark -> mark.copyName.equals(own.name()))
                .max(Comparator.comparing(CutOverMark::time));
    }

    /** Whether a copy with these options could change the marked keys. */
    public boolean concerns(CopyOptions options) {
        boolean flushes =
                options.existing == Existing.WIPE && !options.selection.own().isNamed();
        return flushes
                || selection.toString().equals(options.selection.toString())
                || Overlap.of(options.selection, selection) != null;
    }

    /** Why a copy with these options must not write to the target that has these marks, and what to do; null if it may. */
    public static @Nullable String objection(List<CutOverMark> marks, CopyOptions options) {
        return marks.stream()
                .filter(mark -> mark.concerns(options) && mark.time.isAfter(options.overwritesCutOver))
                .max(Comparator.comparing(CutOverMark::time))
                .map(mark -> "A cut-over ended the copy from " + mark.source + " to this target at " + mark.time
                        + ", so the application may be using the target, and a copy would overwrite what it has"
                        + " written there. Nothing was changed. Remove this sync from its supervisor. If the target is"
                        + " to be overwritten, add --overwrite-cut-over " + mark.time)
                .orElse(null);
    }
}
