package dev.lockstep.sync;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.copy.cutover.CutOverRequest;
import dev.lockstep.sync.internal.copy.cutover.CutOverRequestSender;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.WriteBlock;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.NetworkThreads;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.function.Consumer;

/**
 * A request that a running copy, in any process, cut over: stop the source's writes, verify the target, and end. The request and its
 * progress are exchanged through keys in the target. Immutable; every setter returns a new object.
 *
 * <pre>{@code
 * OrderedCutOver result = CutOverOrder.to(Deployment.parse("redis-cluster://10.1.0.1")).listener(listener).give();
 * }</pre>
 *
 * <p>{@code lockstep sync} accepts such orders, and so does a {@link Sync} after {@link Sync#acceptOrders}. A successful cut-over closes
 * the source to writes, and leaves a mark in the target that keeps later copies from starting: see {@link SyncSettings#overwriteCutOver}.
 */
public final class CutOverOrder {

    private static final Duration OPEN_SOURCE_HOLD = Duration.ofMinutes(1);

    private final Deployment target;
    private final MetadataKeys metadataKeys;
    private final CutOverRequest.Options options;
    private final boolean isHoldSet;
    private final CutOverListener listener;

    private CutOverOrder(
            Deployment target,
            MetadataKeys metadataKeys,
            CutOverRequest.Options options,
            boolean isHoldSet,
            CutOverListener listener) {
        this.target = target;
        this.metadataKeys = metadataKeys;
        this.options = options;
        this.isHoldSet = isHoldSet;
        this.listener = listener;
    }

    /** Creates an order for the copy that writes to this target. */
    public static CutOverOrder to(Deployment target) {
        requireNoDatabase(target);
        return new CutOverOrder(
                target,
                MetadataKeys.UNNAMED,
                CutOverRequest.Options.DEFAULTS,
                /* isHoldSet= */ false,
                CutOverListener.NONE);
    }

    /**
     * Lets a source that a cut-over has closed accept writes again, with its former settings. These writes do not reach the target.
     *
     * @param warnings receives a message for each server that may be closed still, or again after a restart
     * @return the servers that were closed
     * @throws dev.lockstep.topology.TopologyException if the source cannot be reached
     * @throws SyncException if a primary cannot be reopened
     */
    public static List<NodeAddress> reopenSource(Deployment source, Consumer<String> warnings)
            throws InterruptedException {
        try (NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(source, threads, "lockstep-source")) {
            WriteBlock.Reopened reopened = WriteBlock.lift(access);
            reopened.warnings().forEach(warnings);
            return reopened.servers();
        } catch (RetryLaterException e) {
            throw new SyncException("Cannot reopen the source: " + e.getMessage() + ". Try again", e);
        } catch (OperatorNeededException e) {
            throw SyncException.from(e);
        }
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
        return new CutOverOrder(target, MetadataKeys.named(name), options, isHoldSet, listener);
    }

    /**
     * How long the source's writes stay paused after the cut-over: zero, or at least 10 s. If not set, it is one minute for a source that is
     * left open, and otherwise zero.
     */
    public CutOverOrder hold(Duration time) {
        return new CutOverOrder(target, metadataKeys, options.withHold(time), /* isHoldSet= */ true, listener);
    }

    /**
     * Lets the source accept writes again after the cut-over, although they do not reach the target. If not set, the source rejects writes
     * until it is {@linkplain #reopenSource reopened}, and a cut-over is refused if it cannot close the source, or only a selection was
     * copied.
     */
    public CutOverOrder leaveSourceOpen(boolean open) {
        Duration defaultHold = open ? OPEN_SOURCE_HOLD : Duration.ZERO;
        return with(options.withHold(isHoldSet ? options.hold() : defaultHold).withLeavesSourceOpen(open));
    }

    /**
     * Whether the cut-over may pause the source's writes; on if not set. If it may not, or the source cannot pause, it calls {@link
     * CutOverListener#stopTheWriters} instead.
     */
    public CutOverOrder pause(boolean allowed) {
        return with(options.withMayPause(allowed));
    }

    /** Compares every key while the writes are paused or stopped, not just those that changed last. Off if not set. */
    public CutOverOrder comparePaused(boolean all) {
        return with(options.withComparesPaused(all));
    }

    /**
     * If writes are not paused, the minimum time without a write after which the source's writers count as stopped. If not set, it is
     * derived from the observed intervals between writes.
     */
    public CutOverOrder quiet(Duration minQuietPeriod) {
        return with(options.withMinQuietPeriod(minQuietPeriod));
    }

    private CutOverOrder with(CutOverRequest.Options newOptions) {
        return new CutOverOrder(target, metadataKeys, newOptions, isHoldSet, listener);
    }

    /** The listener for the cut-over's progress, which the thread in {@link #give} calls; none if not set. */
    public CutOverOrder listener(CutOverListener newListener) {
        return new CutOverOrder(target, metadataKeys, options, isHoldSet, newListener);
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
                        new CutOverRequestSender(access, metadataKeys, Member.ONLY, listener, System::nanoTime)) {
            return sender.send(UUID.randomUUID().toString(), options);
        } catch (OperatorNeededException e) {
            throw SyncException.from(e);
        }
    }
}
