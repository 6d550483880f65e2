package dev.lockstep.sync;

import dev.lockstep.sync.internal.copy.Order;
import dev.lockstep.sync.internal.copy.OrderSender;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NetworkThreads;
import java.time.Duration;
import java.util.UUID;

/**
 * Tells a running copy to cut over, wherever its process runs. The order and its progress go through the target. Immutable; every
 * setter returns a new object.
 *
 * <pre>{@code
 * OrderedCutOver result = CutOverOrder.to(Deployment.parse("redis-cluster://10.1.0.1")).listener(listener).give();
 * }</pre>
 *
 * <p>{@code lockstep sync} takes orders, and so does a {@link Sync} after {@link Sync#acceptOrders}. A successful cut-over leaves a
 * mark in the target, at which a later copy refuses to start: see {@link SyncSettings#overwriteCutOver}.
 */
public final class CutOverOrder {

    private final Deployment target;
    private final OwnKeys own;
    private final Order.Terms terms;
    private final CutOverListener listener;

    private CutOverOrder(Deployment target, OwnKeys own, Order.Terms terms, CutOverListener listener) {
        this.target = target;
        this.own = own;
        this.terms = terms;
        this.listener = listener;
    }

    /** An order to the copy that is made into this target. */
    public static CutOverOrder to(Deployment target) {
        if (target.database() != 0) {
            throw new IllegalArgumentException("The target's URI names database " + target.database()
                    + "; expected the URI that sync was given, which names none");
        }
        return new CutOverOrder(
                target,
                OwnKeys.UNNAMED,
                new Order.Terms(Duration.ofMinutes(1), true, false, Duration.ZERO),
                CutOverListener.NONE);
    }

    /** Chooses one of the copies that share the target by its {@link SyncSettings#copyName}. */
    public CutOverOrder copyName(String name) {
        return new CutOverOrder(target, OwnKeys.named(name), terms, listener);
    }

    /** How long the source's writes stay paused after the cut-over; at least 10 s, and one minute if not set. */
    public CutOverOrder hold(Duration time) {
        return with(new Order.Terms(time, terms.mayPause(), terms.comparesPaused(), terms.quiet()));
    }

    /**
     * Whether the cut-over may pause the source's writes; on if not set. If it may not, or the source cannot pause, it calls {@link
     * CutOverListener#stopTheWriters} instead.
     */
    public CutOverOrder pause(boolean allowed) {
        return with(new Order.Terms(terms.hold(), allowed, terms.comparesPaused(), terms.quiet()));
    }

    /** Compares every key while the writes are paused or stopped, not just those that changed last. Off if not set. */
    public CutOverOrder comparePaused(boolean all) {
        return with(new Order.Terms(terms.hold(), terms.mayPause(), all, terms.quiet()));
    }

    /**
     * Without a pause, how long the source must at least be without a write before its writers count as stopped. If not set, that
     * follows from the gaps between the writes that the copy has seen.
     */
    public CutOverOrder quiet(Duration least) {
        return with(new Order.Terms(terms.hold(), terms.mayPause(), terms.comparesPaused(), least));
    }

    private CutOverOrder with(Order.Terms next) {
        return new CutOverOrder(target, own, next, listener);
    }

    /** The listener for the cut-over's progress, which the thread in {@link #give} calls; none if not set. */
    public CutOverOrder listener(CutOverListener next) {
        return new CutOverOrder(target, own, terms, next);
    }

    /**
     * Gives the order, and waits for the end of the cut-over. If this process dies or hangs, the copy calls the cut-over off after
     * 10 s.
     *
     * @throws InterruptedException if this thread was interrupted, which calls the cut-over off. If that comes too late, this method
     *     returns the result instead.
     * @throws dev.lockstep.topology.TopologyException if the target cannot be reached
     * @throws SyncException if no copy took the order, or the cut-over failed; the message says whether the copy goes on
     */
    public OrderedCutOver give() throws InterruptedException {
        try (NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(target, threads, "lockstep-target");
                OrderSender sender = new OrderSender(access, own, listener, System::nanoTime)) {
            return sender.send(UUID.randomUUID().toString(), terms);
        } catch (OperatorNeededException e) {
            throw e.forUser();
        }
    }
}
