package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.FailoverTiming;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.internal.decide.IsolationDetector;
import dev.lockstep.topology.internal.decide.PeerRoster;
import dev.lockstep.topology.internal.probe.NodeAliases;
import dev.lockstep.topology.internal.probe.NodeProbe;
import java.time.Duration;
import java.util.Collection;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Checks whether a Sentinel group's primary may have been replaced behind a network partition. Confined to the watcher's thread. */
final class IsolationMonitor {

    private final SentinelGroup sentinels;
    private final NodeAliases aliases;
    private final PeerRoster roster = new PeerRoster();

    private @Nullable IsolationDetector detector;
    private @Nullable NodeAddress isolatedPrimary;

    IsolationMonitor(SentinelGroup sentinels, NodeAliases aliases) {
        this.sentinels = sentinels;
        this.aliases = aliases;
    }

    /** While the primary is unreachable, the last result stands. */
    void update(NodeProbe primary, ShardTracker tracker, long nowNanos) {
        if (detector == null || !detector.primary.equals(primary.address())) {
            detector = new IsolationDetector(primary.address(), nowNanos);
            isolatedPrimary = null;
        }
        ReplicationInfo info = primary.info();
        FailoverTiming timing = sentinels.failoverTiming();
        if (tracker.hasReachablePrimary() && info != null && timing != null) {
            Duration downAfter = timing.detectionTimeout();
            Long confirmedAtNanos = roster.update(sentinels.peerReports(), primary.address());
            Duration replicaLag = replicaLag(tracker.members(), primary, info, downAfter, nowNanos);
            boolean isolated = detector.update(confirmedAtNanos, replicaLag, downAfter, nowNanos);
            isolatedPrimary = isolated ? primary.address() : null;
        }
    }

    /**
     * How long ago all promotable replicas were last known not to be promoted. That is zero for a node that replies as a replica, and
     * otherwise the age of its last acknowledgement to the primary. Returns the maximum, or null if one of them is a primary or its state
     * is unknown.
     */
    private @Nullable Duration replicaLag(
            Collection<NodeProbe> members, NodeProbe primary, ReplicationInfo info, Duration downAfter, long nowNanos) {
        Set<NodeAddress> candidates = sentinels.candidates();
        long maxLagSeconds = 0;
        boolean unknown = false;
        for (NodeProbe probe : members) {
            if (probe == primary || !candidates.contains(probe.address())) {
                continue;
            }
            OptionalLong lagSeconds = probe.state().isReachableReplica() ? OptionalLong.of(0) : lagSeconds(probe, info);
            if (probe.state().isReachablePrimary()) {
                unknown = true;
            } else if (lagSeconds.isPresent()) {
                roster.onReplicaSeen(probe.address(), nowNanos);
                maxLagSeconds = Math.max(maxLagSeconds, lagSeconds.getAsLong());
            } else {
                unknown |= roster.mayBePromoted(probe.address(), downAfter);
            }
        }
        return unknown ? null : Duration.ofSeconds(maxLagSeconds);
    }

    private OptionalLong lagSeconds(NodeProbe probe, ReplicationInfo primary) {
        return primary.replicas().stream()
                .filter(replica ->
                        replica.online() && aliases.canonical(replica.address()).equals(probe.address()))
                .mapToLong(ReplicationInfo.AttachedReplica::lagSeconds)
                .min();
    }

    /** The primary, if neither sentinels nor replicas have confirmed it lately; else null. */
    @Nullable
    NodeAddress isolatedPrimary() {
        return isolatedPrimary;
    }
}
