package dev.lockstep.sync;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.load.Pulse;
import dev.lockstep.sync.internal.load.TargetLoad;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.LeaseKeeper;
import dev.lockstep.sync.internal.outlet.ReplicaWait;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.outlet.TargetRefusedException;
import dev.lockstep.sync.internal.outlet.TargetStore;
import dev.lockstep.sync.internal.server.ServerLinkOpener;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.TopologyWatcher;
import io.netty.channel.EventLoopGroup;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;

/** Takes a target, checks files against it, and loads them. Serves once. Confined to one thread. */
final class LoadRun {
    /* The target may lose its last writes in a failover, and no command may run twice. So this class then removes the loaded keys,
     * and loads the files again. */

    private static final int ATTEMPTS = 3;
    private static final long LOOK_MILLIS = 200;
    private static final String PARTIAL = "The target holds a part of the data, perhaps with expiry times that are too"
            + " late. Load it again with --existing replace";

    private final SyncSettings settings;
    private final LoadFiles files;
    private final LoadReport report;
    private boolean changed;

    LoadRun(SyncSettings settings, LoadFiles files, LoadReport report) {
        this.settings = settings;
        this.files = files;
        this.report = report;
    }

    LoadResult run(TopologyWatcher target, OptionalLong then, boolean loads) throws InterruptedException {
        EventLoopGroup loops = ServerLinkOpener.loops("lockstep-target", 1);
        CopyContext context = new CopyContext(
                settings.target(),
                target,
                loops,
                settings.ownership(),
                System::nanoTime,
                System::currentTimeMillis,
                settings.options(System::nanoTime, report::warn));
        try (LeaseKeeper keeper = LeaseKeeper.start(context)) {
            TargetLoad load = new TargetLoad(context, files.servers());
            long keys = check(load, context, keeper);
            return loads ? load(load, context, keeper, then) : files.result(0, keys);
        } catch (RetryLaterException | OperatorNeededException | TargetRefusedException e) {
            throw new SyncException(
                    String.valueOf(e.getMessage()).replaceFirst("\\.$", "") + ".\n"
                            + (changed ? PARTIAL : "The target is unchanged"),
                    e);
        } catch (InterruptedException e) {
            if (changed) {
                report.warn(PARTIAL);
            }
            throw e;
        } finally {
            loops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
        }
    }

    /** Returns how many keys the target has besides the lease and its epoch. */
    private long check(TargetLoad load, CopyContext context, LeaseKeeper keeper)
            throws RetryLaterException, InterruptedException {
        try (TargetNodes primaries = context.connect()) {
            context.ownership().register().join(primaries.records().replies());
            if (settings.existing() == Existing.FAIL) {
                new ExistingKeys(primaries, context).requireNone("the files have not");
            }
            report.begin(LoadListener.Phase.CHECK, files.bytes());
            load.check(primaries, pulse(primaries, keeper));
            return TargetLoad.keys(primaries) - 2;
        }
    }

    private LoadResult load(TargetLoad load, CopyContext context, LeaseKeeper keeper, OptionalLong then)
            throws RetryLaterException, InterruptedException {
        for (int attempt = 1; ; attempt++) {
            try (TargetNodes primaries = connect(context)) {
                report.begin(LoadListener.Phase.LOAD, files.bytes());
                changed = true;
                new TargetStore(primaries).forgetCopy(); // a stopped copy must not resume on other data
                if (settings.existing() == Existing.WIPE) {
                    new ExistingKeys(primaries, context).wipe();
                } else if (settings.existing() == Existing.REPLACE || attempt > 1) {
                    new ExistingKeys(primaries, context).remove();
                }
                long expired = load.load(primaries, then, pulse(primaries, keeper));
                awaitReplicas(primaries, context);
                keeper.throwFailure();
                return files.result(expired, leave(primaries, keeper));
            } catch (RetryLaterException e) {
                if (String.valueOf(e.getMessage()).contains(": OOM ")) {
                    throw new OperatorNeededException(e.getMessage() + " Raise the target's maxmemory", e);
                }
                if (attempt == ATTEMPTS) {
                    throw e;
                }
                report.warn("The load starts again, because " + e.getMessage());
            }
        }
    }

    /** Waits for the end of a failover. */
    private static TargetNodes connect(CopyContext context) throws RetryLaterException, InterruptedException {
        long since = context.now();
        while (true) {
            try {
                TargetNodes primaries = context.connect();
                if (takeWrites(primaries)) {
                    return primaries;
                }
                primaries.close();
                throw new RetryLaterException("a primary of the target takes no writes");
            } catch (RetryLaterException e) {
                if (context.now() - since > context.patience().toNanos()) {
                    throw e;
                }
                Thread.sleep(LOOK_MILLIS);
            }
        }
    }

    /** Tries a write that changes nothing. */
    private static boolean takeWrites(TargetNodes primaries) throws InterruptedException {
        try {
            ReplicaWait.removeMarkers(primaries);
            return true;
        } catch (RetryLaterException e) {
            return false;
        }
    }

    private Pulse pulse(TargetNodes primaries, LeaseKeeper keeper) {
        return bytes -> {
            if (report.advance(bytes)) {
                keeper.throwFailure();
                primaries.check();
            }
        };
    }

    private void awaitReplicas(TargetNodes primaries, CopyContext context)
            throws RetryLaterException, InterruptedException {
        ReplicaWait replicas = ReplicaWait.by(primaries, context);
        try {
            replicas.await(context::now);
        } catch (RetryLaterException e) {
            report.warn("Only the primaries are known to have all data: " + e.getMessage());
        }
        primaries.check();
    }

    /** Removes the load's own keys, and returns how many others the target has. */
    private static long leave(TargetNodes primaries, LeaseKeeper keeper)
            throws RetryLaterException, InterruptedException {
        ReplicaWait.removeMarkers(primaries);
        keeper.rest();
        primaries
                .records()
                .replies()
                .ask(CommandWords.of(
                        "DEL", primaries.own().owner(), primaries.own().epoch()));
        return TargetLoad.keys(primaries);
    }
}
