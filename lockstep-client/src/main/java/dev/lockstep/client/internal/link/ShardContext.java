package dev.lockstep.client.internal.link;

import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.ShardHistory;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.client.internal.runtime.Counters;
import dev.lockstep.client.internal.runtime.Environment;
import dev.lockstep.client.internal.runtime.Events;
import dev.lockstep.client.internal.runtime.Scheduler;
import dev.lockstep.client.internal.runtime.TopologySource;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The services that all links of one shard share: its replication state, the scheduler, the link opener, and access to the
 * topology watcher, which probes the servers on connections of its own. Thread-safe.
 */
public final class ShardContext {

    /** A link counts as half-open if it is unresponsive for this long while its server answers the topology's probes. */
    public static final long HALF_OPEN_AFTER_NANOS = TimeUnit.SECONDS.toNanos(2);

    public final ShardHistory history;
    public final LinkOpener opener;
    public final Scheduler scheduler;
    public final Events events;
    public final Counters counters;

    public final boolean isCluster;

    private final Environment environment;
    private final TopologySource topology;

    public ShardContext(String name, Environment environment, LinkOpener opener) {
        this.environment = environment;
        this.opener = opener;
        this.scheduler = environment.scheduler();
        this.events = environment.events();
        this.counters = events.counters();
        this.topology = environment.topology();
        this.isCluster = topology.slotCount() > 0;
        this.history = new ShardHistory(name, topology.histories());
    }

    public long keepAliveTimeoutNanos() {
        return environment.deployment().keepAliveTimeout().toNanos();
    }

    public String name() {
        return history.name();
    }

    /** A sentence on why no primary was ever found, or one that answers is refused; usually empty. */
    public String discoveryErrorSuffix() {
        return environment.discoveryErrorSuffix();
    }

    /** The redirect in a node's error; null if there is no error, or another one. */
    @Nullable
    public Redirect parseRedirect(@Nullable String error, NodeAddress node) {
        Redirect parsed = error == null || !isCluster
                ? null
                : Redirect.parse(error, node, environment.deployment().addressTranslation());
        return parsed == null ? null : parsed.mapNode(topology::canonicalAddress);
    }

    /** Forwards a node's INFO to the topology watcher if its role or replication ID is unexpected. */
    public void reportIfUnexpected(NodeAddress node, ReplicationInfo info, @Nullable Role expected) {
        Lineage lineage = history.lineage();
        if (lineage == null
                || !lineage.replicationId().equals(info.position().replicationId())
                || info.role() != expected) {
            // Record which replication ID the node's current ID descends from.
            topology.histories().learn(info);
            topology.reportInfo(node, info);
        }
    }

    /** Whether the error means that the call has not run, and should wait for a primary. At a replica's address, none may be to come. */
    public boolean awaitsPrimaryAfter(@Nullable String error, NodeAddress node) {
        if (!Redirect.isNotPrimaryError(error)) {
            return false;
        }
        if (topology.expectsNoPrimary() && !String.valueOf(error).startsWith("LOADING")) {
            requestProbe(node, "a replica has refused a call");
            return false;
        }
        return true;
    }

    /** Makes the topology probe the node now. */
    public void requestProbe(NodeAddress node, String reason) {
        topology.requestProbe(node, reason);
    }

    /** Whether the node answers on the topology's own connection. */
    public boolean isReachable(NodeAddress address) {
        Node node = nodeAt(address);
        return node != null && node.reachable();
    }

    /** Whether the link's own server process answers the topology. */
    public boolean isReachable(NodeLink link) {
        Node node = nodeAt(link.address);
        return node != null
                && node.reachable()
                && node.runId() != null
                && node.runId().equals(link.identity.runId());
    }

    /** Whether the topology has a node at this address that does not answer. */
    public boolean isUnreachable(NodeAddress address) {
        Node node = nodeAt(address);
        return node != null && !node.reachable();
    }

    /** Whether the topology has a primary at this address, which answers. */
    public boolean isReachablePrimary(NodeAddress address) {
        Node node = primaryAt(address);
        return node != null && node.reachable();
    }

    /**
     * Whether calls must wait because {@code holdWhenIsolated} is set and this primary is isolated: it may have been replaced behind a
     * network partition.
     */
    public boolean isBlockedByIsolation(NodeAddress primary) {
        return environment.deployment().holdWhenIsolated() && primary.equals(topology.isolatedPrimary());
    }

    /** Whether the topology's primary at the address is this server process. */
    public boolean isPrimaryAt(NodeAddress address, ReachedServer server) {
        Node node = primaryAt(address);
        return node != null && node.runId() != null && node.runId().equals(server.runId());
    }

    private @Nullable Node primaryAt(NodeAddress address) {
        for (Shard shard : topology.latestObserved().shards()) {
            Node node = shard.primary();
            if (node != null && node.address().equals(address)) {
                return node;
            }
        }
        return null;
    }

    private @Nullable Node nodeAt(NodeAddress address) {
        for (Shard shard : topology.latestObserved().shards()) {
            Node node = shard.primary();
            if (node != null && node.address().equals(address)) {
                return node;
            }
            for (Node replica : shard.replicas()) {
                if (replica.address().equals(address)) {
                    return replica;
                }
            }
        }
        return null;
    }

    /**
     * Returns whether a new connection has reached the server that the topology has at its address, and reports the result to the watcher.
     */
    public boolean verifyServer(ReachedServer server, boolean asPrimary) {
        // A standalone address may lead to two servers that both claim to be the primary. Neither is accepted until
        // the watcher has chosen. This must be read before the topology, which the choice may change.
        boolean primaryContested = asPrimary && isStandalone() && topology.isEvaluatingCompetingPrimary();
        Node node = asPrimary ? primaryAt(server.address()) : nodeAt(server.address());
        Position position = node == null ? null : node.position();
        boolean expected = node != null
                && (!asPrimary || server.isPrimary())
                && server.matches(node.runId(), position == null ? null : position.replicationId());
        reportConnection(server, expected);
        return expected && !primaryContested;
    }

    /** Tells the topology whether a new connection has found the right server. */
    public void reportConnection(ReachedServer server, boolean expected) {
        topology.reportConnection(server.address(), expected, server.standing().info());
    }

    /**
     * The delay before the next connection attempt. Once the backoff has reached its maximum, the delay is at least the topology watcher's
     * reconnect delay, which keeps many clients together from overloading the server.
     */
    public long reconnectDelayNanos(Backoff backoff, int earlierFailures) {
        long budgetNanos = topology.reconnectDelayNanos();
        long delayNanos = backoff.delayNanos(earlierFailures);
        return delayNanos < backoff.delayNanos(Integer.MAX_VALUE) ? delayNanos : Math.max(delayNanos, budgetNanos);
    }

    /**
     * The delay before the next poll of a replica's offset. It may keep doubling beyond the backoff's maximum, up to the topology watcher's
     * poll delay, which keeps many clients together from overloading the server.
     */
    public long pollDelayNanos(Backoff backoff, int pollsWithoutProgress) {
        long doubledNanos = backoff.unit().toNanos(backoff.initialDelay()) << Math.min(pollsWithoutProgress, 20);
        return Math.max(backoff.delayNanos(pollsWithoutProgress), Math.min(doubledNanos, topology.pollDelayNanos()));
    }

    /** Whether the deployment supports the guarantee, as far as is known. */
    public boolean supports(Promise promise) {
        return !topology.current().unkeptPromises().containsKey(promise);
    }

    /** Whether the endpoint is a proxy that closes the connection at a command that it does not know. */
    public boolean closesAtUnknownCommands() {
        return !topology.supportsHandshake();
    }

    /** Whether only the primary knows the replicas, since there are neither sentinels nor a cluster. */
    public boolean isStandalone() {
        return !isCluster && environment.deployment().mode() == Deployment.Mode.STANDALONE;
    }

    /** Maps an address that a server announces to the one that the topology uses. */
    public NodeAddress resolveAddress(NodeAddress announced) {
        return topology.canonicalAddress(
                environment.deployment().addressTranslation().apply(announced));
    }
}
