package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.Sync;
import dev.lockstep.sync.SyncListener;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.topology.internal.Plural;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reports the events of {@code sync}. Most appear only with {@code --log}, because otherwise the progress display shows them. */
final class SyncLog implements SyncListener, CutOverListener {
    private static final Logger LOG = LoggerFactory.getLogger(SyncLog.class);

    private final boolean logEnabled;
    private final Consumer<String> userMessages;

    /** The last progress of each shard that had a problem. Confined to the command's thread. */
    private final Map<String, SyncProgress.Lane> problemByShard = new HashMap<>();

    /** Null until the copy has begun. Confined to the command's thread. */
    private @Nullable Sync sync;

    private volatile boolean keyByKey;

    SyncLog(Output output, boolean logEnabled) {
        this.logEnabled = logEnabled;
        this.userMessages = logEnabled ? LOG::info : output::progress;
    }

    void attach(Sync started) {
        sync = started;
    }

    /** Prints a message for the user, with or without {@code --log}. */
    void printMessage(String text) {
        userMessages.accept(text);
    }

    void error(String text) {
        if (logEnabled) {
            LOG.error("{}", text);
        } else {
            userMessages.accept(text);
        }
    }

    void info(String text) {
        if (logEnabled) {
            LOG.info("{}", text);
        }
    }

    @Override
    public void phase(String shard, SyncProgress.Phase phase) {
        info(shard + ": " + SyncText.phase(phase));
    }

    /** Called if the target already has keys, which the copy will replace. A count of 100,000 or more is only a lower bound. */
    @Override
    public void replaces(long targetKeyCount) {
        printMessage("The target already has " + (targetKeyCount < 100_000 ? "" : "at least ")
                + Plural.of(targetKeyCount, "key") + ". Keys that are not in the source will be deleted.");
    }

    /** Called if the source is copied by reading its keys instead of by PSYNC. */
    @Override
    public void keyByKey(String how) {
        keyByKey = true;
    }

    @Override
    public void step(String line) {
        // On a terminal, this cut-over step would corrupt the progress display. The cut-over command shows it anyway.
        if (logEnabled || !Output.stdoutIsTerminal()) {
            printMessage(line);
        }
    }

    @Override
    public void stopTheWriters() {
        step(CutOverCommand.STOP_THE_WRITERS);
    }

    /** Logs the problems that have come or gone since the last call. The listener's events lack some, such as a broken stream. */
    void logProblemChanges(SyncProgress current) {
        for (SyncProgress.Lane progress : current.lanes()) {
            SyncProgress.Lane before = problemByShard.get(progress.shard());
            if (!progress.problem().isEmpty()) {
                problemByShard.put(progress.shard(), progress);
                if (logEnabled && (before == null || !before.problem().equals(progress.problem()))) {
                    LOG.warn("{}: {}", progress.shard(), progress.problem());
                }
            } else if (before != null && hasRecovered(before, progress)) {
                problemByShard.remove(progress.shard());
                if (logEnabled) {
                    LOG.info("{}: recovered", progress.shard());
                }
            }
        }
    }

    /** A reconnect clears the problem, but does not show that data arrives again. */
    static boolean hasRecovered(SyncProgress.Lane withProblem, SyncProgress.Lane now) {
        return now.phase() == SyncProgress.Phase.LIVE
                || now.applied() > withProblem.applied()
                || now.snapshotBytes() > withProblem.snapshotBytes();
    }

    /** Logs where the next start continues. */
    void logResumePoint(Path spool) {
        if (sync == null) {
            info("Stopped before copying began. If an earlier run saved its progress in the target, the next run"
                    + " resumes from that point");
            return;
        }
        if (keyByKey) {
            info("Stopped. The source is copied key by key, so the next run reads all keys again");
            return;
        }
        sync.progress().lanes().forEach(progress -> info(progress.shard() + ": " + describeResumePoint(progress)));
        info("Stopped. To continue, rerun the command with the same spool directory: "
                + spool.toAbsolutePath().normalize());
    }

    static String describeResumePoint(SyncProgress.Lane progress) {
        return switch (progress.phase()) {
            case CONNECTING -> "stopped while connecting; the next run resumes from any progress saved in the target";
            case FULL_COPY ->
                "the full copy stopped after " + Plural.of(progress.keys(), "key")
                        + ". The next run resumes it if the snapshot was fully downloaded, and otherwise starts over";
            case CATCH_UP, LIVE ->
                "the target has all writes up to replication offset " + progress.applied()
                        + ". The next run resumes from there, provided the later writes are still on disk or in the"
                        + " source's replication backlog";
        };
    }
}
