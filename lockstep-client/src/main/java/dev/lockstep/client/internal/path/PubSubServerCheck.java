package dev.lockstep.client.internal.path;

import dev.lockstep.client.internal.link.ReachedServer;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.topology.NodeAddress;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Reconnects a Pub/Sub connection until it reaches the same server process as the shard's command connection. The same address does not
 * ensure that, for example behind a load balancer. Thread-safe.
 *
 * <p>Independent of Lettuce, so that the simulation tests can run it.
 */
public final class PubSubServerCheck {

    private static final Backoff WRONG_SERVER_BACKOFF = new Backoff(1, 100, TimeUnit.MILLISECONDS);

    private final Supplier<ShardRoute> shard;
    private final Runnable reconnect;

    /** The server behind the current socket; null while unknown, and once the socket is to be replaced. */
    private @Nullable ReachedServer reachedServer;
    /** The primary's server ID when the socket was last verified. */
    private @Nullable String verifiedPrimaryId;

    /** The primary's server ID when the socket was opened; null if there was no primary. */
    private @Nullable String primaryIdAtConnect;

    /** Whether {@link #verify} has run since the socket's server was identified. */
    private boolean checked;

    private int wrongServerCount;

    /** @param reconnect closes the socket. A new one follows, which calls {@link #onConnected} and then {@link #onServerIdentified} */
    public PubSubServerCheck(Supplier<ShardRoute> shard, Runnable reconnect) {
        this.shard = shard;
        this.reconnect = reconnect;
        this.primaryIdAtConnect = shard.get().primary.serverId();
    }

    public synchronized void onConnected() {
        reachedServer = null;
        primaryIdAtConnect = shard.get().primary.serverId();
    }

    /** The primary has another address. Replaces the socket, unless that is only another way to the same process. */
    public void onPrimaryAddressChanged(NodeAddress address) {
        synchronized (this) {
            if (reachedServer != null && shard.get().context.isPrimaryAt(address, reachedServer)) {
                return;
            }
            onConnected();
        }
        reconnect.run();
    }

    public void onServerIdentified(ReachedServer server) {
        synchronized (this) {
            reachedServer = server;
            verifiedPrimaryId = null;
            checked = false;
        }
        verify();
    }

    /** Replaces the socket if the calls go to another server. */
    public synchronized void verify() {
        ShardRoute route = shard.get();
        String primaryId = route.primary.serverId();
        ReachedServer server = reachedServer;
        // The handshake is current if this is its first check, and the primary has not changed since the socket was
        // opened. A socket from a time without a primary may have reached one that was replaced since.
        boolean handshakeIsCurrent = !checked && primaryIdAtConnect != null && primaryIdAtConnect.equals(primaryId);
        checked = true;
        if (server == null || primaryId == null || primaryId.equals(verifiedPrimaryId)) {
            return;
        }
        // For an old handshake, compare only the run ID. verifyServer() would report it to the topology watcher, which
        // would take a long-dead primary for a competitor of the current one.
        boolean matches =
                handshakeIsCurrent ? route.primary.verifyServer(server) != null : server.hasServerId(primaryId);
        if (matches) {
            verifiedPrimaryId = primaryId;
            wrongServerCount = 0;
        } else {
            reachedServer = null;
            route.context.scheduler.schedule(
                    route.context.reconnectDelayNanos(WRONG_SERVER_BACKOFF, wrongServerCount++),
                    this::reconnectIfNeeded);
        }
    }

    /** Whether the socket leads to the server to which the calls go. */
    synchronized boolean isVerified() {
        return reachedServer != null
                && verifiedPrimaryId != null
                && verifiedPrimaryId.equals(shard.get().primary.serverId());
    }

    private void reconnectIfNeeded() {
        synchronized (this) {
            if (reachedServer != null) {
                return; // it has reconnected by itself meanwhile
            }
        }
        reconnect.run();
    }
}
