package dev.lockstep.sync;

import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.Cut;
import dev.lockstep.sync.internal.archive.PlainFolder;
import dev.lockstep.sync.internal.file.ServerFiles;
import dev.lockstep.sync.internal.file.SoundData;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.SlotRange;
import java.nio.file.Path;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Function;

/**
 * One moment of a backup, to be loaded into a deployment of any kind, or written as the folders of servers. Immutable.
 *
 * <pre>{@code
 * Restore.at(Path.of("backup"), Instant.parse("2026-12-22T14:30:00Z")).to(Deployment.parse("redis://10.1.0.1")).run();
 * }</pre>
 *
 * <p>The backup may be running meanwhile. Each method that chooses a moment throws a {@link SyncException} if the backup does not have
 * it; the message names the nearest ones.
 */
public final class Restore {

    private final Cut cut;

    private Restore(Cut cut) {
        this.cut = cut;
    }

    public static Restore latest(Path folder) {
        return of(folder, BackupFolder::latest);
    }

    /** The latest moment that is not after a time. It is refused if the backup has a gap there, or missed that second. */
    public static Restore at(Path folder, Instant time) {
        return of(folder, backup -> backup.at(time));
    }

    /** The exact moment that has this name. */
    public static Restore named(Path folder, String name) {
        return of(folder, backup -> backup.named(name));
    }

    private static Restore of(Path folder, Function<BackupFolder, Cut> choice) {
        try {
            return new Restore(choice.apply(BackupFolder.open(folder)));
        } catch (OperatorNeededException e) {
            throw SyncException.of(e);
        }
    }

    /** By the clock of the machine that made the backup. */
    public Instant time() {
        return cut.time();
    }

    /** Whether all shards were in this state at once. If not, each was in its state a few milliseconds before {@link #time}. */
    public boolean isExact() {
        return cut.exact();
    }

    /** Empty for a moment by the clock. */
    public Optional<String> name() {
        return Optional.ofNullable(cut.name());
    }

    /**
     * A load in which keys expire at their true times. Those whose time has passed are gone.
     *
     * @throws IllegalArgumentException if the target's URI names a database
     */
    public Load to(Deployment target) {
        return Load.of(warnings -> files(), target, OptionalLong.empty());
    }

    /** As {@link #to}, but each key and hash field has as long to live as it had at the moment. */
    public Load asThenTo(Deployment target) {
        return Load.of(warnings -> files(), target, OptionalLong.of(cut.time().toEpochMilli()));
    }

    private List<ServerFiles> files() {
        return cut.shards().stream().map(Cut.Shard::files).toList();
    }

    /**
     * The folder of one shard.
     *
     * @param slots that the shard had, such as {@code 0-5460}
     */
    public record ServerFolder(Path path, String slots) {}

    /**
     * Writes a folder for each shard, from which a server since Redis 7.0 starts with {@code --appendonly yes}.
     *
     * @param folder a new or an empty one
     * @throws SyncException if a file of the backup is damaged, or the folder cannot be written; it is empty then
     */
    public List<ServerFolder> into(Path folder, LoadListener listener) throws InterruptedException {
        LoadReport report = new LoadReport(listener, System::nanoTime);
        try (LoadFiles files = new LoadFiles(files(), report)) {
            files.read(true);
            if (!files.damage().isEmpty()) {
                throw new SyncException(String.join(".\n", files.damage()) + ".\nChoose an earlier moment");
            }
            Map<String, SoundData> shards = new LinkedHashMap<>();
            cut.shards()
                    .forEach(shard -> shards.put(shard.name(), files.servers().get(shards.size())));
            report.begin(LoadListener.Phase.LOAD, files.bytes());
            PlainFolder.write(shards, folder, report::advance);
            return cut.shards().stream()
                    .map(shard -> new ServerFolder(folder.resolve(shard.name()), SlotRange.text(shard.slots())))
                    .toList();
        } catch (OperatorNeededException e) {
            throw SyncException.of(e);
        }
    }
}
