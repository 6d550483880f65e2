package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.ClosedFiles;
import dev.lockstep.sync.internal.archive.MomentLog;
import dev.lockstep.sync.internal.archive.Retention;
import dev.lockstep.sync.internal.archive.Serial;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Lists the files of a backup in its head, and packs, hands on and deletes them. One thread at a time may use it. */
final class Tidying {
    private static final Duration CLOCKS_APART = Duration.ofMinutes(5);

    private final Recorder.Context context;
    private final MomentLog log;
    private final boolean deletes;
    private volatile Set<Path> beingWritten = Set.of();
    private volatile boolean mayDelete;
    private volatile @Nullable Duration clockAhead;
    private @Nullable BackupFolder lastRead;

    Tidying(Recorder.Context context, MomentLog log, boolean deletes) {
        this.context = context;
        this.log = log;
        this.deletes = deletes;
    }

    /** Says which runs must not be deleted. Any thread may call this.
     *
     * @param runs those that are being written
     * @param all whether to delete nothing, because a loss of keys may still be unnoticed
     */
    void spare(Set<Path> runs, boolean all) {
        beingWritten = runs;
        mayDelete = !all;
    }

    /** A moment expires only if the source's clock says so too. None expires before the first call. Any thread may call this. */
    void clockIsAhead(Duration time) {
        clockAhead = time.isNegative() ? Duration.ZERO : time;
        if (time.abs().compareTo(CLOCKS_APART) > 0) {
            context.warnings()
                    .accept(
                            "The clock of this machine is "
                                    + time.abs().plusSeconds(30).toMinutes() + " minutes "
                                    + (time.isNegative() ? "behind" : "ahead of")
                                    + " the source's. Moments get this machine's time, and expire by the earlier clock. Correct the wrong one");
        }
    }

    /** Moments before this time expire. */
    private Instant horizon() {
        Duration ahead = clockAhead;
        return deletes && ahead != null
                ? context.clock().instant().minus(ahead).minus(context.archive().keep())
                : Instant.EPOCH;
    }

    /** Hands files on before it deletes any. If that fails, it still deletes, or the disk would fill up. */
    void tidy(ClosedFiles closed) throws IOException, InterruptedException {
        Pass pass = new Pass();
        try {
            pass.updateHead();
            closed.packAndHandOn(pass.backup, pass.open);
        } catch (IOException e) {
            pass.delete(false);
            throw e;
        }
        pass.delete(true);
    }

    /** As {@link ClosedFiles.Delay}. A program that hangs must not fill the disk either. */
    void delayed(String warning) throws IOException {
        context.warnings().accept(warning);
        Pass pass = new Pass();
        pass.updateHead();
        pass.delete(false);
    }

    /** One reading of the folder. The other fields are set first, so that none of them is newer than that reading. */
    private final class Pass {
        private final Instant horizon = horizon();
        private final Serial open = log.firstOpenFile();
        private final Set<Path> spared = beingWritten;
        private final boolean wasAllowedToDelete = mayDelete;
        private final BackupFolder backup = context.archive().read();

        Pass() {
            lastRead = backup;
        }

        void updateHead() throws IOException {
            Retention.updateHead(context.archive(), backup, horizon, open);
        }

        void delete(boolean isHandedOn) throws IOException {
            if (!wasAllowedToDelete || lastRead != backup) { // a later pass, during a slow upload, has decided already
                return;
            }
            for (Path run : Retention.apply(backup, horizon, spared)) {
                String text = "No kept moment needs " + run + ", so it was deleted";
                if (isHandedOn) {
                    context.events().accept(text);
                } else {
                    context.warnings().accept(text + ", perhaps before all its files were handed on");
                }
            }
        }
    }
}
