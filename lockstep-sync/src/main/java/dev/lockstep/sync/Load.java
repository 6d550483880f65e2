package dev.lockstep.sync;

import dev.lockstep.sync.internal.backup.load.LoadOptions;
import dev.lockstep.sync.internal.backup.load.LoadRun;
import dev.lockstep.sync.internal.backup.load.LoadSource;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.UnaryOperator;

/**
 * Loads Redis data files into a deployment of any topology: RDB snapshots, append-only folders, and the single AOF files of Redis before
 * 7.0. Immutable; every setter returns a new object.
 *
 * <pre>{@code
 * Load.from(Path.of("dump.rdb")).to(Deployment.parse("redis-cluster://10.1.0.1")).run();
 * }</pre>
 *
 * <p>All files are read before the target is changed. Its clients see only the result of the files' commands. They must not write the
 * selected keys during the load, except with {@link Existing#KEEP}.
 */
public final class Load {

    private final LoadSource source;
    private final Deployment target;
    private final CopyOptions options;
    private final LoadOptions loadOptions;
    private final LoadListener listener;

    private Load(
            LoadSource source, Deployment target, CopyOptions options, LoadOptions loadOptions, LoadListener listener) {
        this.source = source;
        this.target = target;
        this.options = options;
        this.loadOptions = loadOptions;
        this.listener = listener;
    }

    /**
     * Creates the load that restores a backup. Salvage, eviction and ignoring the target's memory are off.
     *
     * @param asOfMillis if present, each key gets the TTL that it had at this past epoch time
     */
    static Load of(LoadSource source, Deployment target, OptionalLong asOfMillis) {
        return of(source, target, LoadOptions.forBackup(asOfMillis));
    }

    private static Load of(LoadSource source, Deployment target, LoadOptions loadOptions) {
        if (target.database() != 0) {
            throw new IllegalArgumentException("The target URI must not select a database, but selects "
                    + target.database()
                    + ". Remove it from the URI, and use --map-database 0=" + target.database());
        }
        return new Load(
                source,
                target,
                new CopyOptions().with(defaults -> defaults.existing = Existing.FAIL),
                loadOptions,
                LoadListener.NONE);
    }

    /**
     * Chooses the files to load, or folders that contain them. Files may be gzip-compressed.
     *
     * @throws IllegalArgumentException if no path is given
     */
    public static From from(Path... paths) {
        if (paths.length == 0) {
            throw new IllegalArgumentException("At least one file or directory to load is required");
        }
        return new From(List.of(paths));
    }

    /** A load whose target is still to be named. */
    public static final class From {

        private final List<Path> paths;

        private From(List<Path> paths) {
            this.paths = paths;
        }

        /** @throws IllegalArgumentException if its URI names a database */
        public Load to(Deployment target) {
            return of(LoadSource.fromPaths(paths), target, LoadOptions.forPaths(paths));
        }
    }

    /**
     * Configures key selection and mapping, rate limits and allowed losses through the setters of {@link SyncSettings}. Settings for a live
     * source have no effect. Unless {@link SyncSettings#existing} is set, a target that has any selected key is refused;
     * {@link Existing#REPLACE} removes those keys before the load, and {@link Existing#KEEP} leaves them alone.
     *
     * @throws IllegalArgumentException if a copy name is set, or several databases are mapped to one
     */
    public Load with(UnaryOperator<SyncSettings> setters) {
        // SyncSettings requires a source. The target serves as a placeholder that is never read.
        SyncSettings next = setters.apply(new SyncSettings(target, target, options));
        if (next.selection().metadataKeys().isNamed()) {
            throw new IllegalArgumentException(
                    "--copy-name is not supported when loading files. Use --map-prefix to keep the loaded keys"
                            + " separate from other keys");
        }
        if (next.selection().mergesDatabases()) {
            throw new IllegalArgumentException(
                    "--map-database cannot merge several databases when loading files, because key names could"
                            + " collide. Select one database with --databases");
        }
        return new Load(source, next.target(), next.options(), loadOptions, listener);
    }

    /** Loads each server's data up to its first damage. If not set, a damaged file ends the load before it changes anything. */
    public Load salvage(boolean salvage) {
        return new Load(source, target, options, loadOptions.withSalvage(salvage), listener);
    }

    /**
     * Accepts a target that evicts keys while it is filled, such as a cache with less room than the data need. A warning counts them. If
     * not set, an eviction fails the load.
     */
    public Load allowEviction(boolean allow) {
        return new Load(source, target, options, loadOptions.withEviction(allow), listener);
    }

    /**
     * Continues even if the data will not fit into the target's {@code maxmemory}, and does not stop before the target is full. The target
     * may then refuse the writes of its applications, or evict their keys.
     */
    public Load ignoreTargetMemory(boolean ignore) {
        return new Load(source, target, options, loadOptions.ignoringMemory(ignore), listener);
    }

    /**
     * Whether the load refuses to start if it is uncertain that the data fit into the target's {@code maxmemory}, as when the target hides
     * that limit. If not set, only a load that first deletes keys of the target refuses then, and any other warns. Data that certainly do
     * not fit are always refused, except with {@link #ignoreTargetMemory}, which overrides this setting.
     */
    public Load requireFit(boolean require) {
        return new Load(source, target, options, loadOptions.requiringFit(require), listener);
    }

    /**
     * Replays commands under the keys' own names, so that clients of the target see old states, such as jobs that were done. If not set,
     * keys are built under temporary names and renamed at the end. That takes more time and memory, and is impossible for the scripts
     * that servers before Redis 7.0 may have logged. Has no effect with {@link Existing#KEEP}.
     */
    public Load inPlace(boolean inPlace) {
        return new Load(source, target, options, loadOptions.replayingInPlace(inPlace), listener);
    }

    public Load listener(LoadListener newListener) {
        return new Load(source, target, options, loadOptions, newListener);
    }

    /**
     * Loads the files, and waits until the target's replicas have them too.
     *
     * @throws dev.lockstep.topology.TopologyException if the target cannot be reached
     * @throws SyncException if the load fails; the message says whether the target has changed
     * @throws InterruptedException if the thread is interrupted; the listener is warned if the target holds a part of the data
     */
    public LoadResult run() throws InterruptedException {
        return LoadRun.run(source, target, options, loadOptions, listener, /* writesData= */ true);
    }

    /** A dry run of {@link #run}: changes no data, but holds the lease that keeps other loads and copies out of the target. */
    public LoadResult check() throws InterruptedException {
        return LoadRun.run(source, target, options, loadOptions, listener, /* writesData= */ false);
    }
}
