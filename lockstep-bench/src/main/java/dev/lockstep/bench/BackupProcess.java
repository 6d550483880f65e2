package dev.lockstep.bench;

import dev.lockstep.sync.Backup;
import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.Restore;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;

/** A backup or a restore in a JVM of its own, which prints the time and memory that it used. */
final class BackupProcess implements AutoCloseable {

    private static final Duration TIMEOUT = Duration.ofMinutes(10);

    private final Process process;
    private final Path folder;

    private BackupProcess(String job, Path folder, int port, int heapMegabytes) throws IOException {
        this.folder = folder;
        this.process = ProcessCopy.start(BackupProcess.class, heapMegabytes, job, folder, port);
    }

    /** Runs until {@link #finish}. */
    static BackupProcess backUp(int port, Path folder, int heapMegabytes) throws IOException {
        return new BackupProcess("backup", folder, port, heapMegabytes);
    }

    static BackupProcess restore(Path folder, int port, int heapMegabytes) throws IOException {
        return new BackupProcess("restore", folder, port, heapMegabytes);
    }

    /** Waits until the backup has all that was written before this call. */
    void awaitRestorePoint() throws InterruptedException {
        Instant now = Instant.now();
        while (BackupState.find(folder)
                .flatMap(BackupState::latest)
                .filter(now::isBefore)
                .isEmpty()) {
            if (!process.isAlive() || Instant.now().isAfter(now.plus(TIMEOUT))) {
                throw new IllegalStateException(
                        process.isAlive()
                                ? "Timed out waiting for the backup process to create a restore point"
                                : "The backup process exited with code " + process.exitValue()
                                        + " before it created a restore point");
            }
            Thread.sleep(100);
        }
    }

    /** Stops a backup, or waits for a restore. */
    ProcessUsage finish() throws IOException {
        process.getOutputStream().close();
        return ProcessUsage.parse(new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8));
    }

    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
    }

    /** Arguments: "backup" or "restore", the folder, and the server's port. */
    public static void main(String... arguments) throws IOException, InterruptedException {
        long startMillis = System.currentTimeMillis();
        Path folder = Path.of(arguments[1]);
        if (arguments[0].equals("restore")) {
            Restore.latest(folder).to(Servers.deployment(arguments[2])).run();
        } else {
            backUpUntilInputEnds(Backup.of(Servers.deployment(arguments[2]), folder));
        }
        System.out.println(ProcessUsage.since(startMillis));
    }

    private static void backUpUntilInputEnds(Backup backup) throws IOException, InterruptedException {
        Thread thread = new Thread(() -> {
            try {
                backup.run();
            } catch (InterruptedException e) {
                // the benchmark has ended it
            }
        });
        thread.start();
        System.in.readAllBytes();
        thread.interrupt();
        thread.join();
    }
}
