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
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** What every lane of a shard may use: the shard's history, the clock, new links, and the topology. It leads to no lane. Thread-safe. */
public final class ShardContext {

    /** A link counts as half-open if it stays silent for so long while its server answers the topology's probes. */
    public static final long HALF_OPEN_AFTER = TimeUnit.SECONDS.toNanos(2);

    public final ShardHistory history;
    public final LinkOpener opener;
    public final Scheduler scheduler;
    public final Events events;
    public final Counters counters;

    /** Whether slots can move to another shard, as in a Redis Cluster. */
    public final boolean slotsMove;

    private final Environment environment;
    private final TopologySource topology;

    public ShardContext(String name, Environment environment, LinkOpener opener) {
        this.environment = environment;
        this.opener = opener;
        this.scheduler = environment.scheduler();
        this.events = environment.events();
        this.counters = events.counters();
        this.topology = environment.topology();
        this.slotsMove = topology.slots() > 0;
        this.history = new ShardHistory(name, topology.histories());
    }

    public String name() {
        return history.name();
    }

    /** See {@link Environment#problem}. */
    public String problem() {
        return environment.problem();
    }

    /** The redirect in a node's error; null if there is no error, or another one. */
    @Nullable
    public Redirect redirect(@Nullable String error, NodeAddress node) {
        Redirect read = error == null || !slotsMove
                ? null
                : Redirect.read(error, node, environment.deployment().addressTranslation());
        return read == null ? null : read.towards(topology::known);
    }

    /** Passes a node's report on to the topology, if its role or its history is a surprise. */
    public void heard(NodeAddress node, ReplicationInfo info, @Nullable Role expected) {
        Lineage known = history.lineage();
        if (known == null || !known.history().equals(info.position().history()) || info.role() != expected) {
            topology.histories().learn(info);
            topology.learn(node, info);
        }
    }

    /** Makes the topology probe the node now. */
    public void suspect(NodeAddress node, String why) {
        topology.suspect(node, why);
    }

    /** Whether the node answers on the topology's own connection. */
    public boolean answersProbes(NodeAddress address) {
        Node node = nodeAt(address, false);
        return node != null && node.reachable();
    }

    /** Whether the topology has a node at this address that does not answer. */
    public boolean isSilent(NodeAddress address) {
        Node node = nodeAt(address, false);
        return node != null && !node.reachable();
    }

    /** Whether the topology has a primary at this address, which answers. */
    public boolean answersAsPrimary(NodeAddress address) {
        Node node = nodeAt(address, true);
        return node != null && node.reachable();
    }

    /** Whether {@code holdWhenIsolated} forbids calls to this primary now. */
    public boolean mustHoldFor(NodeAddress primary) {
        return environment.deployment().holdWhenIsolated() && primary.equals(topology.isolatedPrimary());
    }

    /** Whether the topology has this landing's process as the primary at the address. */
    public boolean leadsTo(NodeAddress address, Landing landing) {
        Node node = nodeAt(address, true);
        return node != null && node.runId() != null && node.runId().equals(landing.runId());
    }

    private @Nullable Node nodeAt(NodeAddress address, boolean onlyPrimaries) {
        for (Shard shard : topology.seen().shards()) {
            Node node = shard.primary();
            if (node != null && node.address().equals(address)) {
                return node;
            }
            for (Node replica : onlyPrimaries ? List.<Node>of() : shard.replicas()) {
                if (replica.address().equals(address)) {
                    return replica;
                }
            }
        }
        return null;
    }

    /** Whether a new connection has found the server that the topology has at its address. Tells the topology. */
    public boolean expects(Landing landing, boolean asPrimary) {
        boolean undecided = asPrimary && isStandalone() && topology.isWeighingRival(); // before it reads the topology
        Node node = nodeAt(landing.address(), asPrimary);
        Position position = node == null ? null : node.position();
        boolean expected = node != null
                && (!asPrimary || landing.isPrimary())
                && landing.isAt(node.runId(), position == null ? null : position.history());
        landed(landing, expected);
        return expected && !undecided;
    }

    /** Tells the topology whether a new connection has found the right server. */
    public void landed(Landing landing, boolean expected) {
        topology.landed(landing.address(), expected, landing.standing().info());
    }

    /** The pause before the next attempt to connect, which grows no further than this client's share of the server allows. */
    public long dialPause(Backoff usual, int earlierFailures) {
        long share = topology.dialPause();
        long pause = usual.nanos(earlierFailures);
        return pause < usual.nanos(Integer.MAX_VALUE) ? pause : Math.max(pause, share);
    }

    /** The pause before the next question about a replica's offset. It goes on doubling until it is within this client's share. */
    public long questionPause(Backoff usual, int inVain) {
        long doubled = usual.unit().toNanos(usual.first()) << Math.min(inVain, 20);
        return Math.max(usual.nanos(inVain), Math.min(doubled, topology.questionPause()));
    }

    /** Whether nothing is known against the promise. */
    public boolean keeps(Promise promise) {
        return !topology.current().unkeptPromises().containsKey(promise);
    }

    /** Whether the endpoint is a proxy that closes the connection at a command that it does not know. */
    public boolean closesAtUnknownCommands() {
        return !topology.isGreeted();
    }

    /** Whether only the primary knows the replicas, since there are neither sentinels nor a cluster. */
    public boolean isStandalone() {
        return !slotsMove && environment.deployment().mode() == Deployment.Mode.STANDALONE;
    }

    /** The address that the topology uses for a node that a server announces so. */
    public NodeAddress reached(NodeAddress announced) {
        return topology.known(environment.deployment().addressTranslation().apply(announced));
    }
}
