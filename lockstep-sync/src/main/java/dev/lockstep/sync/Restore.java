package dev.lockstep.sync;

import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.MomentChoice;
import dev.lockstep.sync.internal.archive.RestorePoint;
import dev.lockstep.sync.internal.load.RestoreSource;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.SlotRange;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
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

    private final RestoreSource source;

    private Restore(RestoreSource source) {
        this.source = source;
    }

    /** The latest moment. It is refused if damage may hide a later one. */
    public static Restore latest(Path folder) {
        return from(folder).latest();
    }

    /** The latest moment that is not after a time. It is refused if the backup has a gap there, missed that second, or has it twice. */
    public static Restore at(Path folder, Instant time) {
        return from(folder).at(time);
    }

    /** The exact moment that has this name, or the moment before an {@linkplain BackupListing.Incident incident}. */
    public static Restore named(Path folder, String name) {
        return from(folder).named(name);
    }

    /** For the rarer ways to choose a moment. */
    public static Choice from(Path folder) {
        return new Choice(folder, 0, false);
    }

    /** A backup whose moment is still to be named. Immutable. */
    public static final class Choice {
        private final Path folder;
        private final int occurrence;
        private final boolean salvages;

        private Choice(Path folder, int occurrence, boolean salvages) {
            this.folder = folder;
            this.occurrence = occurrence;
            this.salvages = salvages;
        }

        /**
         * Which one is meant if the backup has a time or a name several times, as after its clock was set back.
         *
         * @throws IllegalArgumentException unless it counts from 1
         */
        public Choice occurrence(int number) {
            if (number < 1) {
                throw new IllegalArgumentException("The occurrence " + number + "; expected 1 or more");
            }
            return new Choice(folder, number, salvages);
        }

        /** If the backup lacks the moment, takes each shard as far as it goes up to that time. {@link Restore#leftOut} then says how far. */
        public Choice salvage(boolean salvage) {
            return new Choice(folder, occurrence, salvage);
        }

        /** As {@link Restore#latest}. */
        public Restore latest() {
            return choose(MomentChoice::latest);
        }

        /** As {@link Restore#at}. */
        public Restore at(Instant time) {
            return choose(moments -> moments.at(time, occurrence));
        }

        /** As {@link Restore#named}. */
        public Restore named(String name) {
            return choose(moments -> moments.named(name, occurrence));
        }

        private Restore choose(Function<MomentChoice, RestorePoint> choice) {
            try {
                BackupFolder backup = BackupFolder.open(folder);
                return new Restore(new RestoreSource(backup, new MomentChoice(backup, salvages).make(choice)));
            } catch (OperatorNeededException e) {
                throw e.forUser();
            }
        }
    }

    /** Empty for a moment. After a {@link Choice#salvage} without one, a sentence for each part that is missing: the shards are of different times. */
    public List<String> leftOut() {
        return source.point().salvaged();
    }

    /** By the clock of the machine that made the backup. */
    public Instant time() {
        return source.point().time();
    }

    /** Whether all shards were in this state at once. If not, each was in its state a few milliseconds before {@link #time}. */
    public boolean isExact() {
        return source.point().exact();
    }

    /** Empty for a moment by the clock. */
    public Optional<String> name() {
        return Optional.ofNullable(source.point().name());
    }

    /**
     * A load in which keys expire at their true times. Those whose time has passed are gone.
     *
     * @throws IllegalArgumentException if the target's URI names a database
     */
    public Load to(Deployment target) {
        return load(target, OptionalLong.empty());
    }

    /** As {@link #to}, but each key and hash field has as long to live as it had at the moment. */
    public Load asThenTo(Deployment target) {
        return load(target, OptionalLong.of(source.point().time().toEpochMilli()));
    }

    private Load load(Deployment target, OptionalLong asOf) {
        return Load.of(source, target, asOf).salvage(!source.point().salvaged().isEmpty());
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
        source.writeInto(folder, listener);
        return source.point().shards().stream()
                .map(shard -> new ServerFolder(folder.resolve(shard.name()), SlotRange.text(shard.slots())))
                .toList();
    }
}
