package dev.lockstep.watch.internal.monitor;

import dev.lockstep.doctor.BackupReport;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.Verdict;
import dev.lockstep.watch.internal.model.WatchState.BackupView;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** One backup under watch: has its folder read, one look at a time. Confined to the thread of {@code Watch}. Time is an argument. */
public final class FollowedBackup {

    /** The folder of a backup, and how it is read. */
    public record Backup(Path folder, Supplier<BackupReport> reader) {}

    static final long EVERY = 5_000;

    /** A network file system may never answer. */
    static final long PATIENCE = 60_000;

    public final String name;
    private final String folder;
    private final Supplier<BackupReport> reader;
    private @Nullable CompletableFuture<BackupReport> look;
    private long askedAt;
    private BackupReport report;
    private boolean examined;
    private List<Issue> issues;

    public FollowedBackup(String name, Backup backup, List<Issue> stored) {
        this.name = name;
        this.folder = backup.folder().toAbsolutePath().toString();
        this.reader = backup.reader();
        this.report = new BackupReport(folder, null, null, null, null, null, null, List.of());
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

    public void duty(Executor threads, long now) {
        long waited = Math.abs(now - askedAt); // the clock may have been set back
        if (look == null) {
            if (waited >= EVERY) {
                askedAt = now;
                look = CompletableFuture.supplyAsync(reader, threads)
                        .exceptionally(failure -> BackupReport.unreadable(folder, failure.toString()));
            }
        } else if (look.isDone()) {
            show(look.join(), now);
            look = null;
        } else if (waited >= PATIENCE) {
            show(BackupReport.unreadable(folder, folder + " has not answered for a minute"), now);
        }
    }

    private void show(BackupReport latest, long now) {
        report = latest;
        examined = true;
        issues = Issue.following(issues, latest.findings(), now);
    }
}
