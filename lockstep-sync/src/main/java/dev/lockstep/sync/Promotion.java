package dev.lockstep.sync;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.copy.copier.SpoolReplay;
import dev.lockstep.sync.internal.copy.promotion.PromotionRun;
import dev.lockstep.sync.internal.copy.promotion.PromotionRun.Options;
import dev.lockstep.sync.internal.copy.psync.PsyncSpoolReplay;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.NetworkThreads;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Ends a copy whose source is gone, so that the application can use the target. Immutable; every setter returns a new object.
 *
 * <pre>{@code
 * PromotionResult result = Promotion.of(Deployment.parse("redis-cluster://10.1.0.1")).run(System.out::println);
 * }</pre>
 *
 * <p>A running {@link Sync} that {@linkplain Sync#acceptOrders accepts orders} first applies its spool (the writes that it has buffered on
 * disk), and then fails with a {@link SyncException}. One that has died or hangs is fenced, so that it can no longer write. Expiry times
 * that the copy has postponed are set to their true values. As after a {@link CutOverOrder}, a mark in the target keeps later copies out.
 */
public final class Promotion {

    private final Deployment target;
    private final Options options;

    private Promotion(Deployment target, Options options) {
        this.target = target;
        this.options = options;
    }

    /** Creates the promotion of a copy's target. */
    public static Promotion of(Deployment target) {
        CutOverOrder.requireNoDatabase(target);
        Options defaults = new Options(
                MetadataKeys.UNNAMED,
                /* isDryRun= */ false,
                /* acceptsIncomplete= */ false,
                /* ignoresLiveSource= */ false,
                /* spools= */ List.of());
        return new Promotion(target, defaults);
    }

    /** Chooses one of the copies that share the target by its {@link SyncSettings#copyName}. */
    public Promotion copyName(String name) {
        return with(MetadataKeys.named(name), options.isDryRun());
    }

    /** Only reports what the target has, and what would be refused. Off if not set. */
    public Promotion dryRun(boolean dryRun) {
        return with(options.keys(), dryRun);
    }

    private Promotion with(MetadataKeys keys, boolean dryRun) {
        return new Promotion(
                target,
                new Options(keys, dryRun, options.acceptsIncomplete(), options.ignoresLiveSource(), options.spools()));
    }

    /** Promotes a target that has no complete copy, or whose running copy cannot apply its spool. Off if not set. */
    public Promotion acceptIncomplete(boolean accept) {
        return new Promotion(
                target,
                new Options(options.keys(), options.isDryRun(), accept, options.ignoresLiveSource(), options.spools()));
    }

    /** Promotes the target even if a running copy still reaches the source, or does not say whether it does. Off if not set. */
    public Promotion ignoreLiveSource(boolean ignore) {
        return new Promotion(
                target,
                new Options(options.keys(), options.isDryRun(), options.acceptsIncomplete(), ignore, options.spools()));
    }

    /**
     * Adds the {@linkplain SyncSettings#spool spool directory} of a copy that has died or was stopped. The writes that are buffered there
     * are applied first. Each member of a copy may have its own.
     */
    public Promotion spool(Path directory) {
        List<Path> spools =
                Stream.concat(options.spools().stream(), Stream.of(directory)).toList();
        return new Promotion(
                target,
                new Options(
                        options.keys(),
                        options.isDryRun(),
                        options.acceptsIncomplete(),
                        options.ignoresLiveSource(),
                        spools));
    }

    /**
     * Promotes the target, unless the result lists refusals. After an exception or a crash, call it again: it finishes the work, or
     * repeats the result.
     *
     * @param progress receives a line for the user at each step
     * @throws dev.lockstep.topology.TopologyException if the target cannot be reached
     * @throws SyncException if the target has no such copy, or keeps failing
     */
    public PromotionResult run(Consumer<String> progress) throws InterruptedException {
        try (NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(target, threads, "lockstep-target")) {
            Clocks clocks = new Clocks(System::nanoTime, System::currentTimeMillis);
            Supplier<SpoolReplay> newSpoolReplay = () -> new PsyncSpoolReplay(options.spools(), clocks);
            return new PromotionRun(access, options, newSpoolReplay, progress, clocks).run();
        } catch (OperatorNeededException e) {
            throw SyncException.from(e);
        }
    }
}
