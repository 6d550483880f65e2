package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.internal.decide.PrimaryDecision;
import dev.lockstep.topology.internal.probe.NodeProbe;
import dev.lockstep.topology.internal.probe.UnkeptReason;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Recognizes that a client's only address leads to replicas, and has never led to a primary, as a reader endpoint does. The address then
 * stands in for the primary, as an endpoint without a history. Confined to the watcher's thread.
 */
final class ReplicaEndpoint {

    /** How long a replica that has lost its primary may be about to be promoted, with Sentinel's default timings. */
    private static final Duration FAILOVER = Duration.ofSeconds(42);

    private final long startedAtNanos;

    /** Null unless the address is known to lead to replicas. */
    private @Nullable NodeProbe replica;

    private long detectedAtNanos;
    private boolean settled;

    ReplicaEndpoint(long nowNanos) {
        startedAtNanos = nowNanos;
    }

    /** @param seed null once a primary has been accepted: a client that had one waits for the next */
    void update(@Nullable NodeProbe seed, long nowNanos) {
        boolean isReplica = seed != null && seed.leadsOnlyToReplicas() && !mayBePromoted(seed.info(), nowNanos);
        if (seed == null || isReplica) {
            detectedAtNanos = replica == null ? nowNanos : detectedAtNanos;
            replica = seed;
        }
        // At a start during a failover, the address may still lead to the demoted primary.
        settled = isReplica && nowNanos - detectedAtNanos >= PrimaryDecision.GRACE_PERIOD_NANOS;
    }

    private boolean mayBePromoted(@Nullable ReplicationInfo info, long nowNanos) {
        if (info == null || info.linkUp()) {
            return false;
        }
        return info.linkDownSeconds() < 0
                ? nowNanos - startedAtNanos < FAILOVER.toNanos()
                : info.linkDownSeconds() < FAILOVER.toSeconds();
    }

    boolean isDetected() {
        return replica != null;
    }

    /** Whether the address stands in for the primary, and a replica answers there. */
    boolean isServing() {
        return replica != null && replica.state().isReachableReplica();
    }

    /** Whether no primary is to be expected there, so that writes need not wait. */
    boolean isSettled() {
        return settled;
    }

    /** Without a run ID, so that the client connects anew if this process is promoted. */
    Shard standIn(Shard withoutPrimary) {
        if (replica == null) {
            return withoutPrimary;
        }
        Node node = replica.node();
        Node anonymous = new Node(
                node.address(),
                null,
                null,
                node.reachable(),
                node.problem(),
                node.version(),
                false,
                node.cause(),
                node.problemMessage());
        return new Shard(withoutPrimary.name(), withoutPrimary.slots(), withoutPrimary.epoch(), anonymous, List.of());
    }

    static Map<Promise, UnkeptReason> unkeptPromises() {
        Map<Promise, UnkeptReason> unkept = new EnumMap<>(Promise.class);
        for (Promise promise : Promise.values()) {
            unkept.put(promise, UnkeptReason.limitation(Message.of("topology.guarantee.replica")));
        }
        return unkept;
    }
}
