package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.LoadResult;
import dev.lockstep.sync.internal.file.Damage;
import dev.lockstep.sync.internal.file.ServerFiles;
import dev.lockstep.sync.internal.file.SoundData;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;

/** The files of a load, open from the search for damage to its end. Confined to one thread. */
final class LoadFiles implements AutoCloseable {

    /** A command is large if it has more than this part of the heap. */
    private static final int LARGE_PART = 512;

    private final List<SoundData> servers;
    private final LoadReport report;

    LoadFiles(List<ServerFiles> servers, LoadReport report) {
        this.servers = servers.stream().map(SoundData::new).toList();
        this.report = report;
    }

    /** Reads each server's files up to their first damage. */
    void read() throws InterruptedException {
        report.begin(LoadListener.Phase.READ, 0);
        long heap = Runtime.getRuntime().maxMemory();
        Lock large = new ReentrantLock();
        onEach(
                SideBySide.within(heap, heap / LARGE_PART),
                (server, progress) -> read(server, progress, large, heap / LARGE_PART));
        servers.forEach(server -> server.warnings().forEach(report::warn));
    }

    /** It is not known yet how large the commands are. So only the thread that has the lock goes on with one beyond this size. */
    private static void read(SoundData server, SoundData.Progress progress, Lock large, long size)
            throws InterruptedException {
        boolean[] locked = {false};
        try {
            server.read(new SoundData.Progress() {
                @Override
                public void read(long bytes) throws InterruptedException {
                    progress.read(bytes);
                }

                @Override
                public void holds(long bytes) throws InterruptedException {
                    if (bytes > size && !locked[0]) {
                        large.lockInterruptibly();
                        locked[0] = true;
                    }
                }
            });
        } finally {
            if (locked[0]) {
                large.unlock();
            }
        }
    }

    /** Work on the files of one server, which needs no target. */
    interface Work {
        void run(SoundData server, SoundData.Progress progress) throws InterruptedException;
    }

    void onEach(SideBySide sides, Work work) throws InterruptedException {
        try {
            sides.run(servers, report::advance, (taken, progress) -> {
                for (SoundData server : taken) {
                    work.run(server, bytes -> advance(progress, bytes));
                }
            });
        } catch (RetryLaterException e) {
            throw new IllegalStateException("No server was asked", e);
        }
    }

    private static void advance(ProgressSink progress, long bytes) throws InterruptedException {
        try {
            progress.advance(bytes);
        } catch (RetryLaterException e) {
            throw new IllegalStateException("No server was asked", e);
        }
    }

    /** As many threads as can hold the largest commands of the files in a heap of this size. */
    SideBySide sides(long heapBytes) {
        return SideBySide.within(
                heapBytes,
                servers.stream().mapToLong(SoundData::largestCommand).max().orElse(0));
    }

    List<SoundData> servers() {
        return servers;
    }

    private Stream<Damage> found() {
        return servers.stream().map(SoundData::damage).filter(Objects::nonNull);
    }

    List<Path> damaged() {
        return found().map(Damage::file).toList();
    }

    List<String> damage() {
        return found().map(String::valueOf).toList();
    }

    long bytes() {
        return servers.stream().mapToLong(SoundData::bytes).sum();
    }

    LoadResult result(long expired, long targetKeys) {
        return new LoadResult(
                servers.stream().map(server -> server.server().name()).toList(),
                bytes(),
                servers.stream().mapToLong(SoundData::keys).sum(),
                servers.stream().mapToLong(SoundData::commands).sum(),
                expired,
                targetKeys,
                damage(),
                report.warnings());
    }

    @Override
    public void close() {
        servers.forEach(SoundData::close);
    }
}
