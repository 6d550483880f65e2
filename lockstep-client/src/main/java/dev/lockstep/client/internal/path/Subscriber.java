package dev.lockstep.client.internal.path;

import dev.lockstep.client.internal.link.Landing;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.topology.NodeAddress;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps one Pub/Sub connection at the same server as the calls. Its address alone does not ensure that. Thread-safe.
 *
 * <p>It knows nothing of Lettuce's connection, so that the simulation can run it.
 */
public final class Subscriber {

    private static final Backoff MISSES = new Backoff(1, 100, TimeUnit.MILLISECONDS);

    private final Supplier<ShardRoute> shard;
    private final Runnable reconnect;

    /** What the present socket has found; null while that is unknown, and once the socket is to be replaced. */
    private @Nullable Landing landing;
    /** The primary's process at the time at which the socket was found right. */
    private @Nullable String process;

    /** The same when the socket was opened; null if there was none. */
    private @Nullable String dialledAt;

    private boolean judged;
    private int misses;

    /** @param reconnect closes the socket. A new one follows, which calls {@link #dialled} and then {@link #landed} */
    public Subscriber(Supplier<ShardRoute> shard, Runnable reconnect) {
        this.shard = shard;
        this.reconnect = reconnect;
    }

    /** A new socket is open. */
    public synchronized void dialled() {
        landing = null;
        dialledAt = shard.get().primary.process();
    }

    /** The primary has another address. Replaces the socket, unless that is only another way to the same process. */
    public void movedTo(NodeAddress address) {
        synchronized (this) {
            if (landing != null && shard.get().context.leadsTo(address, landing)) {
                return;
            }
            dialled();
        }
        reconnect.run();
    }

    /** The new socket has found this server. */
    public void landed(Landing found) {
        synchronized (this) {
            landing = found;
            process = null;
            judged = false;
        }
        follow();
    }

    /** Replaces the socket if the calls go to another server. */
    public synchronized void follow() {
        ShardRoute route = shard.get();
        String primary = route.primary.process();
        Landing at = landing;
        boolean fresh = !judged && (dialledAt == null || dialledAt.equals(primary));
        judged = true;
        if (at == null || primary == null || primary.equals(process)) {
            return;
        }
        // Of an earlier landing only the run ID still counts. admit() would pass it on to the topology,
        // which would take a primary that is long dead for a rival of the present one.
        boolean right = fresh ? route.primary.admit(at) != null : at.isNamed(primary);
        if (right) {
            process = primary;
            misses = 0;
        } else {
            landing = null;
            route.context.scheduler.later(route.context.dialPause(MISSES, misses++), this::leave);
        }
    }

    private void leave() {
        synchronized (this) {
            if (landing != null) {
                return; // it has reconnected by itself meanwhile
            }
        }
        reconnect.run();
    }
}
