package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.LoadResult;
import dev.lockstep.sync.internal.file.Damage;
import dev.lockstep.sync.internal.file.ServerFiles;
import dev.lockstep.sync.internal.file.SoundData;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** The files of a load, open from the search for damage to its end. Confined to one thread. */
final class LoadFiles implements AutoCloseable {

    private final List<SoundData> servers;
    private final LoadReport report;

    LoadFiles(List<ServerFiles> servers, LoadReport report) {
        this.servers = servers.stream().map(SoundData::new).toList();
        this.report = report;
    }

    /** Reads each server's files up to their first damage. */
    void read() throws InterruptedException {
        report.begin(LoadListener.Phase.READ, 0);
        for (SoundData server : servers) {
            server.read(report::advance);
            server.warnings().forEach(report::warn);
        }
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
