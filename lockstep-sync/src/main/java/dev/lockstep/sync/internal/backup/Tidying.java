package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.internal.archive.Archive;
import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.ClosedFiles;
import dev.lockstep.sync.internal.archive.MomentLog;
import dev.lockstep.sync.internal.archive.Retention;
import dev.lockstep.sync.internal.archive.Serial;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Lists, packs, hands on and deletes the files of a backup. One thread at a time may use it. */
public final class Tidying {
    private final Recorder.Context context;
    private final MomentLog log;
    private final ClosedFiles closed;
    private final boolean deletes;
    private @Nullable BackupFolder backup;

    public Tidying(Recorder.Context context, MomentLog log, ClosedFiles closed, boolean deletes) {
        this.context = context;
        this.log = log;
        this.closed = closed;
        this.deletes = deletes;
    }

    /**
     * Hands files on before it deletes any. If that fails, it still deletes, or the disk would fill up.
     *
     * @param written the runs that are being written
     * @param mayDelete false while a loss of keys may still be unnoticed
     */
    public void turn(Set<Path> written, boolean mayDelete) throws IOException, InterruptedException {
        Archive archive = context.archive();
        Instant horizon = deletes ? context.clock().instant().minus(archive.keep()) : Instant.EPOCH;
        Serial open = log.open();
        BackupFolder now = backup == null ? BackupFolder.open(archive.folder()) : backup.reopen();
        backup = now;
        try {
            Retention.list(archive, now, horizon, open);
            closed.turn(now, open);
        } catch (IOException e) {
            delete(now, horizon, written, mayDelete)
                    .forEach(run -> context.warnings()
                            .accept("No kept moment needs " + run
                                    + ", so it was deleted, perhaps before all its files were handed on"));
            throw e;
        }
        delete(now, horizon, written, mayDelete)
                .forEach(run -> context.events().accept("No kept moment needs " + run + ", so it was deleted"));
    }

    private static List<Path> delete(BackupFolder backup, Instant horizon, Set<Path> written, boolean may)
            throws IOException {
        return may ? Retention.apply(backup, horizon, written) : List.of();
    }
}
