package dev.lockstep.sync;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.MomentSelector;
import dev.lockstep.sync.internal.backup.archive.RestorePoint;
import dev.lockstep.sync.internal.backup.load.RestoreSource;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.SlotRange;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Function;

/**
 * Restores one <em>moment</em> (recorded point in time) of a backup, either into a deployment of any topology or as Redis data directories.
 * Immutable.
 *
 * <pre>{@code
 * Restore.at(Path.of("backup"), Instant.parse("2026-12-22T14:30:00Z")).to(Deployment.parse("redis://10.1.0.1")).run();
 * }</pre>
 *
 * <p>Safe while the backup runs. Each method that chooses a moment throws a {@link SyncException} if the backup does not have it; the
 * message names the nearest ones.
 */
public final class Restore {

    private final RestoreSource source;

    private Restore(RestoreSource source) {
        this.source = source;
    }

    /**
     * The latest moment. It is refused if damage may hide a later one, if the backup is {@linkplain BackupState#staleReason stale}, or if
     * the source has lost keys and that loss is not {@linkplain Backup#release released}. Choose a moment then, or use
     * {@link Choice#latestDespiteLoss}.
     */
    public static Restore latest(Path folder) {
        return from(folder).latest();
    }

    /**
     * The latest moment at or before {@code time}. It is refused if the time is in a gap, if no moment was recorded for that second, or if
     * that second occurs twice because the clock was set back.
     */
    public static Restore at(Path folder, Instant time) {
        return from(folder).at(time);
    }

    /** The exact moment that has this name, or the moment before an {@linkplain BackupListing.Incident incident}. */
    public static Restore named(Path folder, String name) {
        return from(folder).named(name);
    }

    /** Starts choosing a moment with advanced options. */
    public static Choice from(Path folder) {
        return new Choice(folder, /* occurrence= */ 0, /* salvages= */ false);
    }

    /** The options for choosing a moment. Immutable. */
    public static final class Choice {
        private final Path folder;
        /** Counts from 1; 0 if not set. */
        private final int occurrence;

        private final boolean salvages;

        private Choice(Path folder, int occurrence, boolean salvages) {
            this.folder = folder;
            this.occurrence = occurrence;
            this.salvages = salvages;
        }

        /**
         * Chooses among several moments with the same time or name, for example after the clock was set back.
         *
         * @param number the occurrence, counting from 1
         * @throws IllegalArgumentException if it is less than 1
         */
        public Choice occurrence(int number) {
            if (number < 1) {
                throw new IllegalArgumentException("Restore points with the same name or time are numbered from 1, but"
                        + " the requested occurrence was " + number);
            }
            return new Choice(folder, number, salvages);
        }

        /**
         * If the backup lacks the moment, restores each shard as close to that time as its data allows. {@link Restore#leftOut} describes
         * what is missing.
         */
        public Choice salvage(boolean salvage) {
            return new Choice(folder, occurrence, salvage);
        }

        /** As {@link Restore#latest}. */
        public Restore latest() {
            return choose(MomentSelector::latest);
        }

        /** As {@link #latest}, but also after a loss and from a stale backup, as for a cache that is flushed on purpose. */
        public Restore latestDespiteLoss() {
            return choose(MomentSelector::latestDespiteLoss);
        }

        /** As {@link Restore#at}. */
        public Restore at(Instant time) {
            return choose(selector -> selector.at(time, occurrence));
        }

        /** As {@link Restore#named}. */
        public Restore named(String name) {
            return choose(selector -> selector.named(name, occurrence));
        }

        private Restore choose(Function<MomentSelector, RestorePoint> choice) {
            try {
                BackupFolder backup = BackupFolder.open(folder);
                return new Restore(new RestoreSource(backup, new MomentSelector(backup, salvages).select(choice)));
            } catch (OperatorNeededException e) {
                throw SyncException.from(e);
            }
        }
    }

    /**
     * Describes each missing part if {@link Choice#salvage} took effect, in which case the shards are restored to different times.
     * Otherwise empty.
     */
    public List<String> leftOut() {
        return source.point().salvageLosses();
    }

    /** The time of the moment, by the clock of the machine that made the backup. */
    public Instant time() {
        return source.point().time();
    }

    /**
     * Whether the moment is consistent across all shards. If not, each shard's state dates from a few milliseconds before {@link #time}.
     */
    public boolean isExact() {
        return source.point().exact();
    }

    /** The name of the moment; empty for the periodic moments that are recorded every second. */
    public Optional<String> name() {
        return Optional.ofNullable(source.point().name());
    }

    /**
     * Returns a load that keeps the original expiry times. Keys that have expired since are dropped.
     *
     * @throws IllegalArgumentException if the target's URI names a database
     */
    public Load to(Deployment target) {
        return load(target, OptionalLong.empty());
    }

    /** As {@link #to}, but each key and hash field gets the TTL that it had at the moment. */
    public Load asThenTo(Deployment target) {
        return load(target, OptionalLong.of(source.point().time().toEpochMilli()));
    }

    private Load load(Deployment target, OptionalLong asOfMillis) {
        return Load.of(source, target, asOfMillis)
                .salvage(!source.point().salvageLosses().isEmpty());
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
        source.exportTo(folder, listener);
        return source.point().shards().stream()
                .map(shard -> new ServerFolder(folder.resolve(shard.name()), SlotRange.text(shard.slots())))
                .toList();
    }
}
