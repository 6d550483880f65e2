package dev.lockstep.sync;

import dev.lockstep.sync.internal.load.LoadOptions;
import dev.lockstep.sync.internal.load.LoadRun;
import dev.lockstep.sync.internal.load.LoadSource;
import dev.lockstep.sync.internal.sink.CopyOptions;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.UnaryOperator;

/**
 * Loads the files of servers into a deployment of any kind: snapshots, append-only folders, and the append-only files of servers
 * before 7.0. Immutable; every setter returns a new object.
 *
 * <pre>{@code
 * Load.from(Path.of("dump.rdb")).to(Deployment.parse("redis-cluster://10.1.0.1")).run();
 * }</pre>
 *
 * <p>It reads all files before it changes the target. Nothing else may write the selected keys meanwhile, except
 * with {@link Existing#KEEP}.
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

    /** @param asOf a time in the past, if each key is to have as long to live as it had at that time */
    static Load of(LoadSource source, Deployment target, OptionalLong asOf) {
        return of(source, target, new LoadOptions(asOf, true, false, false, false));
    }

    private static Load of(LoadSource source, Deployment target, LoadOptions loadOptions) {
        if (target.database() != 0) {
            throw new IllegalArgumentException("The target's URI names database " + target.database()
                    + "; leave that out, and use --map-database 0=" + target.database());
        }
        return new Load(
                source,
                target,
                new CopyOptions().with(first -> first.existing = Existing.FAIL),
                loadOptions,
                LoadListener.NONE);
    }

    /**
     * Names files, or folders that have them. Each may be packed by gzip.
     *
     * @throws IllegalArgumentException if there is none
     */
    public static From from(Path... paths) {
        if (paths.length == 0) {
            throw new IllegalArgumentException("No path was given; expected a file or a folder");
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
            return of(
                    LoadSource.at(paths),
                    target,
                    new LoadOptions(OptionalLong.empty(), paths.size() == 1, false, false, false));
        }
    }

    /**
     * Selects and maps keys, limits the rate, and allows losses, with the setters of a copy. Those that concern a living source have
     * no effect. Unless {@link SyncSettings#existing} is set, a target that has one of the selected keys is refused; {@link
     * Existing#REPLACE} removes them all before the load, and {@link Existing#KEEP} leaves them alone.
     *
     * @throws IllegalArgumentException if the copy gets a name, or several databases become one
     */
    public Load with(UnaryOperator<SyncSettings> setters) {
        // These settings need a source. A load passes its target, and never reads it back as one.
        SyncSettings next = setters.apply(new SyncSettings(target, target, options));
        if (next.selection().own().isNamed()) {
            throw new IllegalArgumentException(
                    "Files are loaded once, so they need no --copy-name. Keep their keys apart with --map-prefix");
        }
        if (next.selection().merges()) {
            throw new IllegalArgumentException("--map-database makes one database of several, whose keys could meet."
                    + " Choose one of them with --databases");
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
     * Goes on although the data will not fit into the target's {@code maxmemory}, and does not stop before the target is full. Its
     * applications' writes may then be refused, or their keys evicted.
     */
    public Load ignoreTargetMemory(boolean ignore) {
        return new Load(source, target, options, loadOptions.ignoringMemory(ignore), listener);
    }

    public Load listener(LoadListener events) {
        return new Load(source, target, options, loadOptions, events);
    }

    /**
     * Loads the files, and waits until the target's replicas have them too.
     *
     * @throws dev.lockstep.topology.TopologyException if the target cannot be reached
     * @throws SyncException if the load fails; the message says whether the target has changed
     * @throws InterruptedException if the thread is interrupted; the listener is warned if the target holds a part of the data
     */
    public LoadResult run() throws InterruptedException {
        return new LoadRun(options, loadOptions, listener).run(source, target, true);
    }

    /** As {@link #run}, but changes no data. It holds the target's lease meanwhile. */
    public LoadResult check() throws InterruptedException {
        return new LoadRun(options, loadOptions, listener).run(source, target, false);
    }
}
