package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.transfer.server.PsyncName;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerLinkOpener;
import dev.lockstep.sync.internal.transfer.server.ShardNodes;
import dev.lockstep.sync.internal.transfer.spool.Spool;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Creates the PSYNC client of each source shard, with its choice of nodes, and the poller of the shard's primary. Thread-safe. */
public final class PsyncSourceFactory {

    private final ServerAccess source;
    private final SourceSettings settings;
    private final LongSupplier nanoClock;

    /** Shared by all shards, so that their socket reads are batched together. */
    private final ServerLinkOpener opener;

    /** @param psync the name of PSYNC at each node, since a managed service may have renamed it */
    public PsyncSourceFactory(
            ServerAccess source, PsyncName psync, LongSupplier nanoClock, LongSupplier wallClockMillis) {
        this.source = source;
        this.nanoClock = nanoClock;
        this.opener = source.opener();
        this.settings = SourceSettings.of(
                "lockstep-sync", source.deployment().mode() == Deployment.Mode.SENTINEL, wallClockMillis, psync);
    }

    public PsyncSource create(String shard, Spool spool, SourceListener listener) {
        return new PsyncSource(opener, source.nextLoop(), nodesOf(shard), spool, settings, listener);
    }

    /** Starts to poll the offset of a shard's primary. The caller closes the poller. */
    public PrimaryPoller pollPrimary(String shard) {
        PrimaryPolls polls = PrimaryPolls.empty(nanoClock);
        return new PrimaryPoller(source, opener, shard, polls, /* file= */ null, nanoClock, settings.wallClockMillis());
    }

    /** As {@link #pollPrimary(String)}, for a copy: it also polls a cluster's slots, and saves the results in the spool. */
    public PrimaryPoller pollPrimary(String shard, PrimaryPolls polls, Spool spool) {
        return new PrimaryPoller(
                source, opener, shard, polls, spool.pollsFile(), nanoClock, settings.wallClockMillis());
    }

    /** False also for a shard that has left, or whose only node has become a replica. */
    public boolean hasSlots(String name) {
        Shard shard = source.shard(name);
        return shard != null && !shard.slots().isEmpty();
    }

    private PsyncSource.NodeSelector nodesOf(String name) {
        return new PsyncSource.NodeSelector() {
            private final Set<NodeAddress> avoided = new HashSet<>();

            @Override
            public @Nullable NodeAddress get() {
                Shard shard = source.shard(name);
                if (shard == null) {
                    return null;
                }
                return settings.psyncName()
                        .nodeToReplicate(withoutReplicas(shard, avoided))
                        .orElseThrow(() -> new OperatorNeededException(ShardNodes.whyNoneToReplicate(List.of(shard))));
            }

            @Override
            public boolean isAhead(NodeAddress node, long offset) {
                return source.nodes()
                        .filter(known -> known.address().equals(node))
                        .flatMap(known -> Stream.ofNullable(known.position()))
                        .anyMatch(position -> position.offset() > offset);
            }

            @Override
            public boolean isReachable(NodeAddress node) {
                return source.nodes().noneMatch(known -> known.address().equals(node) && !known.reachable());
            }

            @Override
            public boolean hasLeft(NodeAddress node) {
                Shard shard = source.shard(name);
                return shard != null && isDetached(shard, node);
            }

            @Override
            public @Nullable Node primary() {
                return source.primaryOf(name);
            }

            @Override
            public void avoid(NodeAddress node) {
                boolean primaryMayRefusePsync = settings.psyncName().isConfiguredOnlyForReplica(node, primary());
                if (!primaryMayRefusePsync) {
                    avoided.add(node);
                }
            }

            @Override
            public void clearAvoided() {
                avoided.clear();
            }
        };
    }

    private static Shard withoutReplicas(Shard shard, Set<NodeAddress> avoided) {
        List<Node> others = shard.replicas().stream()
                .filter(replica -> !avoided.contains(replica.address()))
                .toList();
        return new Shard(shard.name(), shard.slots(), shard.epoch(), shard.primary(), others);
    }

    /** Whether a shard with a reachable primary no longer lists the node, or lists it as a replica although it reports to be a primary. */
    private static boolean isDetached(Shard shard, NodeAddress node) {
        Node primary = shard.primary();
        if (primary == null || !primary.reachable() || primary.address().equals(node)) {
            return false;
        }
        boolean isStillReplica = shard.replicas().stream()
                .anyMatch(replica -> replica.address().equals(node) && !reportsPrimaryRole(replica));
        return !isStillReplica;
    }

    private static boolean reportsPrimaryRole(Node node) {
        return node.info() != null && node.info().role() == Role.PRIMARY;
    }
}
