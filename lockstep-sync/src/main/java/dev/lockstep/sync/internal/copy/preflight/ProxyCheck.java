package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.sync.SyncException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.NetworkThreads;
import java.time.Duration;

/** Distinguishes a proxy that forwards only data commands from a server that is unreachable or requires TLS. */
final class ProxyCheck {

    /** Short, because the user has already waited for the full timeout of the first attempt. */
    private static final Duration TIMEOUT = Duration.ofSeconds(3);

    private ProxyCheck() {}

    /**
     * After a copy has failed to connect, tries again as the Lockstep client would, which works without INFO and so through such a proxy.
     *
     * @param failure the failure of the copy's attempt
     * @throws SyncException if the address turns out to be such a proxy
     */
    static void refuseIfProxy(Deployment deployment, NetworkThreads threads, String side, TopologyException failure) {
        if (deployment.mode() != Deployment.Mode.STANDALONE
                || failure.kind() != TopologyException.Kind.UNREACHABLE
                || failure.causes().stream().anyMatch(ProblemCause::isOutOfReach)) {
            return;
        }
        Deployment withShortTimeout = deployment.toBuilder().timeout(TIMEOUT).build();
        try (TopologyWatcher watcher = TopologyWatcher.openLater(withShortTimeout, threads.resources())) {
            watcher.awaitPrimary();
            Node primary = watcher.current().shards().getFirst().primary();
            if (primary != null && primary.info() == null) {
                throw new SyncException("The " + side + " server " + primary.address()
                        + " accepts data commands but not INFO, so it appears to be a proxy such as twemproxy"
                        + " or Envoy. Specify the address of the server or cluster behind the proxy");
            }
        } catch (TopologyException e) {
            // It is not such a proxy, so the caller reports the original failure.
        }
    }
}
