package dev.lockstep.sync;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.awaitility.Awaitility;

/** A backup that runs on a thread of its own until it is closed. */
final class RunningBackup implements AutoCloseable, BackupListener {

    static final Duration BOUND = Duration.ofSeconds(90);

    final List<String> warnings = new CopyOnWriteArrayList<>();
    private final Path folder;
    private final Thread thread;

    RunningBackup(Backup backup, Path folder) {
        this.folder = folder;
        this.thread = new Thread(() -> {
            try {
                backup.listener(this).run();
            } catch (InterruptedException e) {
                // it was closed
            }
        });
        thread.start();
    }

    static Backup of(LocalDeployment source, Path folder) {
        return Backup.of(Deployment.parse(Copies.slow(source.uri())), folder);
    }

    /** Waits for a sound moment that was asked for after this call, and returns its time. */
    Instant awaitMoment() {
        Instant now = Instant.now();
        Instant first = awaitMomentAfter(now);
        return first.isAfter(now.plusMillis(900)) ? first : awaitMomentAfter(first);
    }

    private Instant awaitMomentAfter(Instant time) {
        return Awaitility.await(warnings.toString())
                .atMost(BOUND)
                .ignoreException(SyncException.class)
                .until(() -> BackupState.of(folder).latest().orElse(Instant.EPOCH), time::isBefore);
    }

    @Override
    public void warning(String text) {
        warnings.add(text);
    }

    @Override
    public void close() {
        thread.interrupt();
        Awaitility.await().atMost(BOUND).until(() -> !thread.isAlive());
    }
}
