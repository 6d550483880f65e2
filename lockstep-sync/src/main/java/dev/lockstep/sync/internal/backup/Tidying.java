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

/** Lists, packs, hands on and deletes the files of a backup. One thread at a time may use it. */
public final class Tidying {
    private static final Duration CLOCKS_APART = Duration.ofMinutes(5);

    private final Recorder.Context context;
    private final MomentLog log;
    private final boolean deletes;
    private volatile Set<Path> written = Set.of();
    private volatile boolean mayDelete;
    private volatile @Nullable Duration clockAhead;
    private @Nullable BackupFolder last;

    public Tidying(Recorder.Context context, MomentLog log, boolean deletes) {
        this.context = context;
        this.log = log;
        this.deletes = deletes;
    }

    /**
     * Any thread may call this.
     *
     * @param runs those that are being written
     * @param all whether it spares all, because a loss of keys may still be unnoticed
     */
    public void spare(Set<Path> runs, boolean all) {
        written = runs;
        mayDelete = !all;
    }

    /** A moment expires only if the source's clock says so too. Nothing does until this is known. Any thread may call this. */
    public void clockIsAhead(Duration time) {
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

    private Instant horizon() {
        Duration ahead = clockAhead;
        return deletes && ahead != null
                ? context.clock().instant().minus(ahead).minus(context.archive().keep())
                : Instant.EPOCH;
    }

    /** Hands files on before it deletes any. If that fails, it still deletes, or the disk would fill up. */
    public void turn(ClosedFiles closed) throws IOException, InterruptedException {
        Look look = new Look();
        try {
            look.list();
            closed.turn(look.backup, look.open);
        } catch (IOException e) {
            look.delete(false);
            throw e;
        }
        look.delete(true);
    }

    /** As {@link ClosedFiles.Delay}. A program that hangs must not fill the disk either. */
    public void delayed(String warning) throws IOException {
        context.warnings().accept(warning);
        Look look = new Look();
        look.list();
        look.delete(false);
    }

    /** The folder at one time, with what was known before it was read. */
    private final class Look {
        private final Instant horizon = horizon();
        private final Serial open = log.open();
        private final Set<Path> spared = written;
        private final boolean may = mayDelete;
        private final BackupFolder backup = context.archive().read();

        Look() {
            last = backup;
        }

        void list() throws IOException {
            Retention.list(context.archive(), backup, horizon, open);
        }

        void delete(boolean isHandedOn) throws IOException {
            if (!may || last != backup) { // a later look has decided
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
