package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.SnapshotKeys;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.KeyHashes;
import dev.lockstep.sync.internal.outlet.CopyNotes;
import dev.lockstep.sync.internal.outlet.CopyNotes.Note;
import dev.lockstep.sync.internal.outlet.DeploymentIdentity;
import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.outlet.Sweep;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.spool.SnapshotFile;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.sync.internal.trouble.SourceLostDataException;
import java.io.IOException;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Keeps a standby from being emptied by a source shard that has come back without its data. Confined to one thread. */
final class SnapshotChecks {
    /* Applications write again at once, so such a source is hardly ever empty. The test is how many of the target's keys its
     * snapshot has. Within one history the source has deleted the others itself, and the target follows as it would in the stream. */

    private static final Set<ShardRecord.Phase> AFTER_LIVE = Set.of(ShardRecord.Phase.LIVE, ShardRecord.Phase.BEHIND);

    private final CopySession session;
    private final CopyNotes notes;

    SnapshotChecks(CopySession session) {
        this.session = session;
        this.notes = session.notes();
    }

    /** The copy is live: from now on it holds something to lose. */
    void arm() throws RetryLaterException, InterruptedException {
        String process = "";
        try {
            process = Objects.requireNonNullElse(session.reader().runId(), "");
        } catch (RetryLaterException | OperatorNeededException away) {
            // The stream comes from a replica. Without the id, the next new history is counted in any case.
        }
        notes.write(Note.LIVE, process);
        notes.write(Note.SOURCE, DeploymentIdentity.asTyped(session.reader().deployment()));
        String lost = notes.read(Note.LOST);
        if (lost != null && lost.startsWith(session.lane() + " ")) {
            notes.remove(Note.LOST); // a server with the old history has taken over
        }
        session.context().noteLive(session.lane());
    }

    /**
     * Checks a snapshot before any of it is applied.
     *
     * @param remembered null if the target has no record of the shard
     * @return whether the user has accepted a loss, however large
     * @throws OperatorNeededException if the source has lost its data
     */
    boolean check(@Nullable ShardRecord remembered, Generation generation)
            throws IOException, RetryLaterException, InterruptedException {
        SnapshotFile snapshot = generation.snapshot();
        String process = notes.read(Note.LIVE);
        String lost = notes.read(Note.LOST);
        // Older releases wrote no note.
        boolean wasLive = process != null || (remembered != null && AFTER_LIVE.contains(remembered.phase()));
        if (snapshot == null || (!wasLive && lost == null)) {
            return false;
        }
        if (session.context().acceptsLoss(session.lane())) {
            notes.remove(Note.LOST);
            return true;
        }
        if (lost == null && goesOn(remembered, generation, process)) {
            return false;
        }
        Sweep.Count keys = count(generation, snapshot);
        // Keys that applications write again do not end a refusal: the old values are still lost.
        if (lost == null) {
            if (2 * keys.lacking() <= keys.all()) {
                return false;
            }
            lost = session.lane() + " " + session.reader().primary();
            notes.write(Note.LOST, lost);
        }
        session.source()
                .abandon(generation, "the source has lost its data"); // it may have them again at the next start
        throw new SourceLostDataException(String.format(
                Locale.ROOT,
                "The source %s has lost its data: it came back with a new history. A copy would remove %,d of the %,d keys"
                        + " that the target holds of the shard, so nothing was changed. Move the application to the target. Or,"
                        + " once the source has what you want to keep, make the target equal to it: start with --accept-loss",
                lost.substring(lost.indexOf(' ') + 1),
                keys.lacking(),
                keys.all()));
    }

    /** Whether the source is as it was. A running server begins a new history too, after repl-backlog-ttl without a replica. */
    private boolean goesOn(@Nullable ShardRecord remembered, Generation generation, @Nullable String process)
            throws RetryLaterException, InterruptedException {
        String history = generation.origin().history();
        return (remembered != null && remembered.history().equals(history))
                || (process != null && process.equals(session.reader().runId()));
    }

    private Sweep.Count count(Generation generation, SnapshotFile snapshot)
            throws IOException, RetryLaterException, InterruptedException {
        KeyHashes present = session.context().noKeys();
        Sweep.Count sum = new Sweep.Count(0, 0);
        do {
            try {
                new SnapshotKeys(snapshot).forEach((database, key) -> {
                    DatabaseKey there = session.context().selection().atTarget(new DatabaseKey(database, key));
                    present.add(there.database(), there.name());
                });
            } catch (IOException e) {
                session.source().check(generation); // a lost source may have caused the generation to be discarded
                throw e;
            } catch (OperatorNeededException e) {
                throw session.giveUp(generation, e);
            }
            Sweep.Count part = session.sweep().count(present);
            sum = new Sweep.Count(part.all(), sum.lacking() + part.lacking());
        } while (present.nextPart());
        return sum;
    }
}
