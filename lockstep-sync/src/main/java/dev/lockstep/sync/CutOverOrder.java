package dev.lockstep.sync;

import dev.lockstep.sync.internal.copy.CutOverRequest;
import dev.lockstep.sync.internal.copy.CutOverRequestSender;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NetworkThreads;
import java.time.Duration;
import java.util.UUID;

/**
 * A request that a running copy, in any process, cut over: stop the source's writes, verify the target, and end. The request and its
 * progress are exchanged through keys in the target. Immutable; every setter returns a new object.
 *
 * <pre>{@code
 * OrderedCutOver result = CutOverOrder.to(Deployment.parse("redis-cluster://10.1.0.1")).listener(listener).give();
 * }</pre>
 *
 * <p>{@code lockstep sync} accepts such orders, and so does a {@link Sync} after {@link Sync#acceptOrders}. A successful cut-over leaves a
 * mark in the target that keeps later copies from starting: see {@link SyncSettings#overwriteCutOver}.
 */
public final class CutOverOrder {

    private final Deployment target;
    private final MetadataKeys metadataKeys;
    private final CutOverRequest.Options options;
    private final CutOverListener listener;

    private CutOverOrder(
            Deployment target, MetadataKeys metadataKeys, CutOverRequest.Options options, CutOverListener listener) {
        this.target = target;
        this.metadataKeys = metadataKeys;
        this.options = options;
        this.listener = listener;
    }

    /** Creates an order for the copy that writes to this target. */
    public static CutOverOrder to(Deployment target) {
        requireNoDatabase(target);
        return new CutOverOrder(
                target,
                MetadataKeys.UNNAMED,
                // Defaults: hold for a minute, may pause writes, no full comparison while paused, no minimum quiet
                // period.
                new CutOverRequest.Options(Duration.ofMinutes(1), true, false, Duration.ZERO),
                CutOverListener.NONE);
    }

    static void requireNoDatabase(Deployment target) {
        if (target.database() != 0) {
            throw new IllegalArgumentException("The target URI must not select a database, but selects database "
                    + target.database()
                    + ". Use the same URI as for sync");
        }
    }

    /** Chooses one of the copies that share the target by its {@link SyncSettings#copyName}. */
    public CutOverOrder copyName(String name) {
        return new CutOverOrder(target, MetadataKeys.named(name), options, listener);
    }

    /** How long the source's writes stay paused after the cut-over; at least 10 s, and one minute if not set. */
    public CutOverOrder hold(Duration time) {
        return with(new CutOverRequest.Options(
                time, options.mayPause(), options.comparesPaused(), options.minQuietPeriod()));
    }

    /**
     * Whether the cut-over may pause the source's writes; on if not set. If it may not, or the source cannot pause, it calls {@link
     * CutOverListener#stopTheWriters} instead.
     */
    public CutOverOrder pause(boolean allowed) {
        return with(new CutOverRequest.Options(
                options.hold(), allowed, options.comparesPaused(), options.minQuietPeriod()));
    }

    /** Compares every key while the writes are paused or stopped, not just those that changed last. Off if not set. */
    public CutOverOrder comparePaused(boolean all) {
        return with(new CutOverRequest.Options(options.hold(), options.mayPause(), all, options.minQuietPeriod()));
    }

    /**
     * If writes are not paused, the minimum time without a write after which the source's writers count as stopped. If not set, it is
     * derived from the observed intervals between writes.
     */
    public CutOverOrder quiet(Duration minQuietPeriod) {
        return with(new CutOverRequest.Options(
                options.hold(), options.mayPause(), options.comparesPaused(), minQuietPeriod));
    }

    private CutOverOrder with(CutOverRequest.Options newOptions) {
        return new CutOverOrder(target, metadataKeys, newOptions, listener);
    }

    /** The listener for the cut-over's progress, which the thread in {@link #give} calls; none if not set. */
    public CutOverOrder listener(CutOverListener newListener) {
        return new CutOverOrder(target, metadataKeys, options, newListener);
    }

    /**
     * Submits the order and waits for the cut-over to end. If this process dies or hangs, the copy aborts the cut-over after 10 s.
     *
     * @throws InterruptedException if this thread was interrupted, which aborts the cut-over. If it is too late to abort, this method
     *     returns the result instead.
     * @throws dev.lockstep.topology.TopologyException if the target cannot be reached
     * @throws SyncException if no copy accepted the order, or the cut-over failed; the message says whether the copy continues
     */
    public OrderedCutOver give() throws InterruptedException {
        try (NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(target, threads, "lockstep-target");
                CutOverRequestSender sender =
                        new CutOverRequestSender(access, metadataKeys, listener, System::nanoTime)) {
            return sender.send(UUID.randomUUID().toString(), options);
        } catch (OperatorNeededException e) {
            throw e.toApiException();
        }
    }
}
