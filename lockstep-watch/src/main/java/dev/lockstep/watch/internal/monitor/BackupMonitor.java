package dev.lockstep.watch.internal.monitor;

import dev.lockstep.doctor.BackupReport;
import dev.lockstep.topology.Message;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.Verdict;
import dev.lockstep.watch.internal.model.WatchState.BackupView;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Monitors one backup by reading its folder periodically in the background, one read at a time. Confined to the thread of {@code Watch}.
 */
public final class BackupMonitor {

    /** The folder of a backup, and how it is read. */
    public record Backup(Path folder, Supplier<BackupReport> reader) {}

    static final long INTERVAL_MILLIS = 5_000;

    /** A network file system may never answer. */
    static final long READ_TIMEOUT_MILLIS = 60_000;

    public final String name;
    private final String folder;
    private final Supplier<BackupReport> reader;
    private @Nullable CompletableFuture<BackupReport> pendingRead;
    private long readStartedAtMillis;
    private BackupReport report;
    private boolean examined;
    private List<Issue> issues;

    public BackupMonitor(String name, Backup backup, List<Issue> stored) {
        this.name = name;
        this.folder = backup.folder().toAbsolutePath().toString();
        this.reader = backup.reader();
        this.report = new BackupReport(folder, null, null, null, null, null, null, List.of(), null);
        this.issues = stored;
    }

    public List<Issue> issues() {
        return issues;
    }

    public BackupView view(Verdict verdict) {
        return new BackupView(
                name,
                folder,
                verdict.health(),
                examined,
                report.deployment(),
                report.oldest(),
                report.latest(),
                report.bytes(),
                report.gaps(),
                report.upload(),
                verdict.findings(),
                verdict.accepted());
    }

    public void poll(Executor executor, long nowMillis) {
        long elapsedMillis = Math.abs(nowMillis - readStartedAtMillis); // the clock may have been set back
        if (pendingRead == null) {
            if (elapsedMillis >= INTERVAL_MILLIS) {
                readStartedAtMillis = nowMillis;
                pendingRead = CompletableFuture.supplyAsync(reader, executor)
                        .exceptionally(
                                failure -> BackupReport.unreadable(folder, Message.verbatim(failure.toString())));
            }
        } else if (pendingRead.isDone()) {
            applyReport(pendingRead.join(), nowMillis);
            pendingRead = null;
        } else if (elapsedMillis >= READ_TIMEOUT_MILLIS) {
            applyReport(BackupReport.unreadable(folder, Message.of("watch.backup.timeout", folder)), nowMillis);
        }
    }

    private void applyReport(BackupReport latest, long nowMillis) {
        report = latest;
        examined = true;
        issues = Issue.fromFindings(issues, latest.findings(), nowMillis);
    }
}
