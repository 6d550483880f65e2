package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.file.Damage;
import dev.lockstep.format.internal.file.ServerFiles;
import dev.lockstep.format.internal.file.VerifiedServerData;
import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.LoadResult;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;

/** The files of a load, grouped by server. They stay open from the integrity check until the load ends. Confined to one thread. */
final class LoadFiles implements AutoCloseable {

    /** A command is large if it exceeds the heap size divided by this. */
    private static final int LARGE_COMMAND_HEAP_DIVISOR = 512;

    private final List<VerifiedServerData> servers;
    private final LoadReporter reporter;

    LoadFiles(List<ServerFiles> servers, LoadReporter reporter) {
        this.servers = servers.stream().map(VerifiedServerData::new).toList();
        this.reporter = reporter;
    }

    /** Reads each server's files up to their first damage. */
    void verify() throws InterruptedException {
        reporter.beginPhase(LoadListener.Phase.READ, 0);
        long heapBytes = Runtime.getRuntime().maxMemory();
        long largeCommandBytes = heapBytes / LARGE_COMMAND_HEAP_DIVISOR;
        Lock largeCommandLock = new ReentrantLock();
        forEachServer(
                ParallelRunner.forHeap(heapBytes, largeCommandBytes),
                (server, progress) -> verifyServer(server, progress, largeCommandLock, largeCommandBytes));
        servers.forEach(server -> server.warnings().forEach(reporter::warn));
    }

    /**
     * Verifies one server's files. Several threads that each buffer a huge command could exhaust the heap. So a thread takes the lock when
     * a command exceeds the threshold, and holds it until this server is done.
     */
    private static void verifyServer(
            VerifiedServerData server, VerifiedServerData.Progress progress, Lock largeCommandLock, long thresholdBytes)
            throws InterruptedException {
        boolean[] locked = {false};
        try {
            server.verify(new VerifiedServerData.Progress() {
                @Override
                public void onBytesRead(long bytes) throws InterruptedException {
                    progress.onBytesRead(bytes);
                }

                @Override
                public void onBuffered(long bytes) throws InterruptedException {
                    if (bytes > thresholdBytes && !locked[0]) {
                        largeCommandLock.lockInterruptibly();
                        locked[0] = true;
                    }
                }
            });
        } finally {
            if (locked[0]) {
                largeCommandLock.unlock();
            }
        }
    }

    /** Work on the files of one server, which needs no target. */
    interface ServerTask {
        void run(VerifiedServerData server, VerifiedServerData.Progress progress) throws InterruptedException;
    }

    void forEachServer(ParallelRunner runner, ServerTask task) throws InterruptedException {
        try {
            runner.run(servers, reporter::advance, (assigned, progress) -> {
                for (VerifiedServerData server : assigned) {
                    task.run(server, bytes -> advance(progress, bytes));
                }
            });
        } catch (RetryLaterException e) {
            throw new IllegalStateException("Internal error: unexpected server error while reading local files", e);
        }
    }

    private static void advance(ProgressSink progress, long bytes) throws InterruptedException {
        try {
            progress.advance(bytes);
        } catch (RetryLaterException e) {
            throw new IllegalStateException("Internal error: unexpected server error while reading local files", e);
        }
    }

    /** Returns a runner whose threads can each buffer the files' largest command within a heap of this size. */
    ParallelRunner newRunner(long heapBytes) {
        long maxCommandBytes = servers.stream()
                .mapToLong(VerifiedServerData::maxCommandBytes)
                .max()
                .orElse(0);
        return ParallelRunner.forHeap(heapBytes, maxCommandBytes);
    }

    List<VerifiedServerData> servers() {
        return servers;
    }

    private Stream<Damage> damages() {
        return servers.stream().map(VerifiedServerData::damage).filter(Objects::nonNull);
    }

    List<Path> damagedFiles() {
        return damages().map(Damage::file).toList();
    }

    List<String> damageMessages() {
        return damages().map(String::valueOf).toList();
    }

    long totalBytes() {
        return servers.stream().mapToLong(VerifiedServerData::intactBytes).sum();
    }

    LoadResult toResult(long expired, long targetKeys) {
        return new LoadResult(
                servers.stream().map(server -> server.server().name()).toList(),
                totalBytes(),
                servers.stream().mapToLong(VerifiedServerData::keyCount).sum(),
                servers.stream().mapToLong(VerifiedServerData::commandCount).sum(),
                expired,
                targetKeys,
                damageMessages(),
                reporter.warnings());
    }

    @Override
    public void close() {
        servers.forEach(VerifiedServerData::close);
    }
}
