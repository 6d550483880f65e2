package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.sync.Sync;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncListener;
import dev.lockstep.sync.SyncProgress;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tells the events of a copy. Most go only to the log of {@code --log}, because the progress shows them otherwise. */
final class SyncLog implements SyncListener {
    private static final Logger LOG = LoggerFactory.getLogger(SyncLog.class);

    private final boolean logs;
    private final Consumer<String> notes;

    /** The last problem of each shard that has one. Confined to the command's thread. */
    private final Map<String, String> problems = new HashMap<>();

    /** Null until the copy has begun. Confined to the command's thread. */
    private @Nullable Sync sync;

    private volatile boolean waiting;
    private volatile boolean keyByKey;

    SyncLog(Output output, boolean logs) {
        this.logs = logs;
        this.notes = logs ? LOG::info : output::progress;
    }

    void follow(Sync started) {
        sync = started;
    }

    /** Tells the user something, with or without a log. */
    void note(String text) {
        notes.accept(text);
    }

    void info(String text) {
        if (logs) {
            LOG.info("{}", text);
        }
    }

    @Override
    public void phase(String shard, SyncProgress.Phase phase) {
        info(shard + ": " + SyncText.phase(phase.name()));
    }

    @Override
    public void replaces(long atLeast) {
        note(String.format(
                Locale.ROOT,
                "The target has %s%,d keys. Those that the source does not have will be removed.",
                atLeast < 100_000 ? "" : "at least ",
                atLeast));
    }

    @Override
    public void sourceIsEmpty(String shard) {
        waiting = true;
    }

    @Override
    public void keyByKey(String how) {
        keyByKey = true;
    }

    /** Logs the problems that have come or gone since the last call. The listener's events lack some, such as a broken stream. */
    void problems(SyncProgress now) {
        for (SyncProgress.Lane lane : now.lanes()) {
            String before = problems.put(lane.shard(), lane.trouble());
            if (logs && !lane.trouble().equals(before == null ? "" : before)) {
                if (lane.trouble().isEmpty()) {
                    LOG.info("{}: the problem is gone", lane.shard());
                } else {
                    LOG.warn("{}: {}", lane.shard(), lane.trouble());
                }
            }
        }
    }

    /** Throws if the copy waits for an empty source, because a command that awaits the end would wait forever. */
    void throwIfInTheWay() {
        if (waiting) {
            throw new SyncException(
                    "The source holds no key, but the target does. Nothing was removed. Are --from and --to"
                            + " exchanged? To have the target emptied, add --existing replace");
        }
    }

    /** Logs where the next start continues. */
    void stopped(Path spool) {
        if (sync == null) {
            info("Stopped before the copy began. The next start continues from what the target has recorded");
            return;
        }
        if (keyByKey) {
            info("Stopped. The source is copied key by key, so the next start reads all its keys once more");
            return;
        }
        sync.progress().lanes().forEach(lane -> info(lane.shard() + ": " + continuation(lane)));
        info("Stopped. To continue, start the same copy with the same spool, "
                + spool.toAbsolutePath().normalize());
    }

    static String continuation(SyncProgress.Lane lane) {
        return switch (lane.phase()) {
            case CONNECTING -> "was not copying; the next start continues from what the target has recorded";
            case FULL_COPY ->
                String.format(
                        Locale.ROOT,
                        "the full copy stopped after %,d keys; the next start resumes it if the spool has the whole snapshot",
                        lane.keys());
            case CATCH_UP, LIVE ->
                "the target has all writes up to replication offset " + lane.applied()
                        + "; the next start continues there if the spool or the source's backlog has the later writes";
        };
    }
}
