package dev.lockstep.sync;

import dev.lockstep.sync.internal.file.ServerFiles;
import dev.lockstep.sync.internal.load.LoadFiles;
import dev.lockstep.sync.internal.load.LoadOptions;
import dev.lockstep.sync.internal.load.LoadReport;
import dev.lockstep.sync.internal.load.LoadRun;
import dev.lockstep.sync.internal.outlet.CopyOptions;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NetworkThreads;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.Consumer;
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

    /** Finds the files, and reports those that it passes over. */
    @FunctionalInterface
    interface Search {
        List<ServerFiles> find(Consumer<String> warnings);

        /** What to do if some of them are damaged. */
        default String advice(List<Path> damaged) {
            return "Take another copy of the files, or load what is before the damage with --salvage";
        }
    }

    private final Search search;

    private final Deployment target;
    private final CopyOptions options;

    private final Way way;
    private final LoadListener listener;

    /**
     * @param then a time in the past, if each key is to have as long to live as it had at that time
     * @param areOneSource whether the files are those of one backup at most
     */
    private record Way(OptionalLong then, boolean areOneSource, boolean salvages, boolean allowsEviction) {}

    private Load(Search search, Deployment target, CopyOptions options, Way way, LoadListener listener) {
        this.search = search;
        this.target = target;
        this.options = options;
        this.way = way;
        this.listener = listener;
    }

    /** @param then a time in the past, if each key is to have as long to live as it had at that time */
    static Load of(Search search, Deployment target, OptionalLong then) {
        return of(search, target, new Way(then, true, false, false));
    }

    private static Load of(Search search, Deployment target, Way way) {
        if (target.database() != 0) {
            throw new IllegalArgumentException("The target's URI names database " + target.database()
                    + "; leave that out, and use --map-database 0=" + target.database());
        }
        return new Load(
                search,
                target,
                new CopyOptions().with(first -> first.existing = Existing.FAIL),
                way,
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
                    warnings -> LoadFiles.at(paths, warnings),
                    target,
                    new Way(OptionalLong.empty(), paths.size() == 1, false, false));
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
        // The setters belong to the settings of a copy, which need a source. The load passes its target, and takes no
        // source back.
        SyncSettings next = setters.apply(new SyncSettings(target, target, options));
        if (next.selection().own().isNamed()) {
            throw new IllegalArgumentException(
                    "Files are loaded once, so they need no --copy-name. Keep their keys apart with --map-prefix");
        }
        if (next.selection().merges()) {
            throw new IllegalArgumentException("--map-database makes one database of several, whose keys could meet."
                    + " Choose one of them with --databases");
        }
        return new Load(search, next.target(), next.options(), way, listener);
    }

    /** Loads each server's data up to its first damage. If not set, a damaged file ends the load before it changes anything. */
    public Load salvage(boolean salvage) {
        return new Load(
                search, target, options, new Way(way.then, way.areOneSource, salvage, way.allowsEviction), listener);
    }

    /**
     * Accepts a target that evicts keys while it is filled, such as a cache with less room than the data need. A warning counts them. If
     * not set, an eviction fails the load.
     */
    public Load allowEviction(boolean allow) {
        return new Load(search, target, options, new Way(way.then, way.areOneSource, way.salvages, allow), listener);
    }

    public Load listener(LoadListener events) {
        return new Load(search, target, options, way, events);
    }

    /**
     * Loads the files, and waits until the target's replicas have them too.
     *
     * @throws dev.lockstep.topology.TopologyException if the target cannot be reached
     * @throws SyncException if the load fails; the message says whether the target has changed
     * @throws InterruptedException if the thread is interrupted; the listener is warned if the target holds a part of the data
     */
    public LoadResult run() throws InterruptedException {
        return run(true);
    }

    /** As {@link #run}, but changes no data. It holds the target's lease meanwhile. */
    public LoadResult check() throws InterruptedException {
        return run(false);
    }

    private LoadOptions choices() {
        LoadOptions.Present present = switch (options.existing) {
            case FAIL -> LoadOptions.Present.NONE;
            case REPLACE -> LoadOptions.Present.REMOVED;
            case WIPE -> LoadOptions.Present.FLUSHED;
            case KEEP -> LoadOptions.Present.KEPT;
        };
        return new LoadOptions(present, way.then, way.allowsEviction, way.areOneSource);
    }

    private LoadResult run(boolean loads) throws InterruptedException {
        LoadReport report = new LoadReport(listener, System::nanoTime);
        try (NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(target, threads, "lockstep-target");
                LoadFiles files = new LoadFiles(search.find(report::warn), report)) {
            files.read();
            if (!way.salvages && !files.damage().isEmpty()) {
                throw new OperatorNeededException(String.join(".\n", files.damage()) + ".\nThe target is unchanged. "
                        + search.advice(files.damaged()));
            }
            return new LoadRun(options, files, report, choices()).run(access, loads);
        } catch (OperatorNeededException e) {
            throw e.forUser();
        }
    }
}
