package dev.lockstep.watch.internal.monitor;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import dev.lockstep.watch.internal.history.History;
import dev.lockstep.watch.internal.model.Event;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Detects failovers and outages by comparing one shard's successive states, and records them as events, with their duration and the lost
 * bytes. A change of primary is a switchover if the former primary stayed reachable at its own address, and otherwise a failover. A
 * failover's outage lasts from the former primary's last write to the new primary's first.
 */
final class FailoverDetector {

    /** Shorter interruptions are ignored: a sentinel closes the connections of a node whose role it changes. */
    static final long MIN_OUTAGE_MILLIS = 1_000;

    /** If the new primary gets no write for this long, the outage is taken to have ended at its promotion. */
    private static final long FIRST_WRITE_TIMEOUT_MILLIS = 10_000;

    /** How long a switchover's event waits for the former primary to become a replica. */
    private static final long DEMOTION_TIMEOUT_MILLIS = 10_000;

    private static final String UNKNOWN_RUN_ID = "";

    /** A failover whose new primary has not been seen to take a write. */
    private record PendingFailover(Event event, NodeAddress primary, long lastWriteMillis) {}

    /** A switchover whose former primary may still accept writes. The successor has its stream up to {@code fork}. */
    private record PendingSwitchover(Event event, Node former, Position fork) {}

    private final History eventLog;
    /** Returns a node's timestamped samples of its replication offset. */
    private final Function<NodeAddress, OffsetLog> offsetLogs;

    private final long freezeDetectionMillis;

    private @Nullable Node primary;

    /**
     * The run IDs of all replicas that this primary has had. They are remembered because a promoted replica leaves the primary's list
     * before the primary's address moves to it.
     */
    private final Set<String> replicaRunIds = new HashSet<>();

    /** The primary's offset samples, frozen while it is unreachable. */
    private OffsetLog primaryLog = new OffsetLog();

    /** When the primary was found unreachable; null while it is reachable. */
    private @Nullable Long unreachableSinceMillis;

    private @Nullable PendingFailover pendingFailover;
    private @Nullable PendingSwitchover pendingSwitchover;

    /** @param freezeDetectionMillis a failure noticed at least this long after the last reply counts as a freeze rather than a crash */
    FailoverDetector(History eventLog, Function<NodeAddress, OffsetLog> offsetLogs, long freezeDetectionMillis) {
        this.eventLog = eventLog;
        this.offsetLogs = offsetLogs;
        this.freezeDetectionMillis = freezeDetectionMillis;
    }

    /** Compares the shard with its previous state, and records any event. */
    void update(Shard shard, long nowMillis) {
        detectChange(shard, nowMillis);
        checkDemotion(shard, nowMillis);
    }

    private void detectChange(Shard shard, long nowMillis) {
        Node before = primary;
        boolean wasUnreachable = unreachableSinceMillis != null;
        if (before != null) {
            updateReachability(shard, before, nowMillis);
        }
        Node current = shard.primary();
        ReplicationInfo info = current == null ? null : current.info();
        if (current == null || !current.reachable() || (info != null && info.role() != Role.PRIMARY)) {
            return;
        }
        // The cases, in order: no replication ID is reported; another node has taken over; the primary is unchanged or
        // has restarted; a successor has the same address, after an outage or without one.
        if (before != null) {
            if (info == null) {
                detectWithoutReplicationId(shard.name(), before, current, nowMillis);
            } else if (isOtherNode(before, current, info)) {
                recordTakeover(shard.name(), before, current.address(), info, nowMillis);
            } else if (!isSuccessorAtSameAddress(before, current, info)) {
                onSamePrimary(shard.name(), before, current, info, nowMillis);
            } else if (wasUnreachable) {
                recordTakeover(shard.name(), before, current.address(), info, nowMillis);
            } else {
                recordAddressMove(shard.name(), current.address(), info, nowMillis);
            }
        }
        if (info == null || !primaryLog.replicationId().equals(info.position().replicationId())) {
            replicaRunIds.clear();
        }
        // Remember the replicas that the primary reports as in sync.
        shard.replicas().stream()
                .filter(replica -> replica.wasProbed() && shard.hasInStep(replica))
                .forEach(replica -> replicaRunIds.add(Objects.requireNonNullElse(replica.runId(), UNKNOWN_RUN_ID)));
        primary = current;
        primaryLog = offsetLogs.apply(current.address()).snapshot();
        unreachableSinceMillis = null;
    }

    private boolean isOtherNode(Node before, Node current, ReplicationInfo info) {
        boolean otherProcess = current.runId() == null
                ? !primaryLog.replicationId().equals(info.position().replicationId())
                : !current.runId().equals(before.runId());
        return !before.address().equals(current.address()) && otherProcess;
    }

    /**
     * Whether a promoted replica now answers at the old address. A primary that restarts from disk also continues its replication ID, so
     * there must have been a replica with the new run_id, or with an unknown one.
     */
    private boolean isSuccessorAtSameAddress(Node before, Node current, ReplicationInfo info) {
        return before.address().equals(current.address())
                && primaryLog.replicationId().equals(info.parentReplicationId())
                && (replicaRunIds.contains(UNKNOWN_RUN_ID) || replicaRunIds.contains(current.runId()));
    }

    private void onSamePrimary(String shard, Node before, Node current, ReplicationInfo info, long nowMillis) {
        String address = current.address().toString();
        if (unreachableSinceMillis != null && nowMillis - unreachableSinceMillis >= MIN_OUTAGE_MILLIS) {
            long lastWriteMillis = estimateLastWriteMillis(
                    unreachableSinceMillis, info.position().offset());
            recordOutage(shard, address, nowMillis - lastWriteMillis, nowMillis);
        }
        boolean restarted = current.runId() == null
                ? unreachableSinceMillis != null
                        && !primaryLog.replicationId().equals(info.position().replicationId())
                : !current.runId().equals(before.runId());
        // The primary has restarted with a replication ID that does not continue the old one.
        if (restarted && !primaryLog.replicationId().equals(info.parentReplicationId())) {
            eventLog.add(Event.of(nowMillis, Event.NEW_HISTORY, shard, address));
        }
    }

    private void recordOutage(String shard, String address, long millis, long nowMillis) {
        eventLog.add(Event.of(nowMillis, Event.OUTAGE, shard, address).withOutageMillis(millis));
        eventLog.recordOutage(millis);
    }

    /** Without offsets only the downtime can be measured, and a restart looks like a failover. */
    private void detectWithoutReplicationId(String shard, Node before, Node current, long nowMillis) {
        String address = current.address().toString();
        Long outageMillis = unreachableSinceMillis != null && nowMillis - unreachableSinceMillis >= MIN_OUTAGE_MILLIS
                ? (Long) (nowMillis - unreachableSinceMillis)
                : null;
        if (!isSameProcess(before, current)) {
            String former = before.address().toString();
            Event event = Event.ofChange(nowMillis, Event.NEW_PROCESS, shard, address, former);
            eventLog.add(outageMillis == null ? event : event.withOutageMillis(outageMillis));
            if (outageMillis != null) {
                eventLog.recordOutage(outageMillis);
            }
        } else if (outageMillis != null) {
            recordOutage(shard, address, outageMillis, nowMillis);
        }
    }

    /** Records that the address moved to a successor while the former primary was reachable. The outage and the lost bytes are unknown. */
    private void recordAddressMove(String shard, NodeAddress address, ReplicationInfo info, long nowMillis) {
        // Writes before this moment have reached the successor.
        Long keptUntilMillis = primaryLog.lastMillisAtOrBelow(info.forkOffset());
        eventLog.add(Event.ofChange(nowMillis, Event.FAILOVER, shard, address.toString(), address.toString())
                .withLoss(keptUntilMillis, null));
    }

    private static boolean isSameProcess(Node before, Node node) {
        return before.runId() == null
                ? before.address().equals(node.address())
                : before.runId().equals(node.runId());
    }

    private void updateReachability(Shard shard, Node before, long nowMillis) {
        OffsetLog log = offsetLogs.apply(before.address()).snapshot();
        primaryLog = log.replicationId().equals(primaryLog.replicationId()) && unreachableSinceMillis == null
                ? log
                : primaryLog;
        boolean reachable = shard.nodes().anyMatch(node -> node.reachable() && isSameProcess(before, node));
        if (!reachable && unreachableSinceMillis == null) {
            unreachableSinceMillis = nowMillis;
        } else if (reachable
                && unreachableSinceMillis != null
                && nowMillis - unreachableSinceMillis < MIN_OUTAGE_MILLIS) {
            unreachableSinceMillis = null;
        }
    }

    private void recordTakeover(
            String shard, Node former, NodeAddress successor, ReplicationInfo info, long nowMillis) {
        if (unreachableSinceMillis == null && nowMillis - primaryLog.lastReplyAtMillis() >= freezeDetectionMillis) {
            unreachableSinceMillis = nowMillis; // the failover was quicker than the watcher's timeout
        }
        // The last offset that the successor shares with the former primary; -1 if it does not descend from it.
        long forkOffset = primaryLog.replicationId().equals(info.parentReplicationId()) ? info.forkOffset() : -1;
        // Writes before this moment have reached the successor.
        Long keptUntilMillis = primaryLog.lastMillisAtOrBelow(forkOffset);
        // A former primary that is still up also streams the sentinels' hello messages, which would count as a loss.
        long lostBytes = forkOffset < 0 || unreachableSinceMillis == null ? 0 : primaryLog.offset() - forkOffset;
        String kind = unreachableSinceMillis == null ? Event.SWITCHOVER : Event.FAILOVER;
        String formerAddress = former.address().toString();
        Event event = Event.ofChange(nowMillis, kind, shard, successor.toString(), formerAddress)
                .withLoss(keptUntilMillis, lostBytes > 0 ? (Long) lostBytes : null);
        if (unreachableSinceMillis != null) {
            long lastWriteMillis = estimateLastWriteMillis(unreachableSinceMillis, forkOffset);
            long millis = offsetLogs.apply(successor).primarySinceMillis() - lastWriteMillis;
            event = event.withOutageMillis(millis);
            eventLog.recordOutage(millis);
            pendingFailover = new PendingFailover(event, successor, lastWriteMillis);
        } else if (forkOffset >= 0) {
            pendingSwitchover =
                    new PendingSwitchover(event, former, new Position(primaryLog.replicationId(), forkOffset));
        }
        eventLog.add(event);
    }

    /**
     * Marks the pending switchover as lossless if the former primary's stream ended at the fork. As a replica, it reports that final offset
     * unless it has had a full sync.
     */
    private void checkDemotion(Shard shard, long nowMillis) {
        PendingSwitchover pending = pendingSwitchover;
        if (pending == null) {
            return;
        }
        ReplicationInfo demoted = shard.nodes()
                .filter(node -> node.reachable() && isSameProcess(pending.former, node))
                .findFirst()
                .map(Node::info)
                .filter(info -> info.role() == Role.REPLICA)
                .orElse(null);
        if (demoted != null && demoted.offsetIn(pending.fork.replicationId()) == pending.fork.offset()) {
            eventLog.replace(pending.event, pending.event.asLossless());
        }
        if (demoted != null || Math.abs(nowMillis - pending.event.at().toEpochMilli()) >= DEMOTION_TIMEOUT_MILLIS) {
            pendingSwitchover = null;
        }
    }

    /**
     * Estimates when the primary accepted its last write. A crash closes connections, and so is noticed at once. A freeze is noticed later,
     * so its time is extrapolated from the final offset.
     */
    private long estimateLastWriteMillis(long noticedAtMillis, long lastOffset) {
        boolean connectionWasClosed = noticedAtMillis - primaryLog.lastReplyAtMillis() < freezeDetectionMillis;
        return connectionWasClosed
                ? noticedAtMillis
                : Math.min(noticedAtMillis, primaryLog.estimateMillisAt(lastOffset));
    }

    /** Whether this event's outage duration or loss is still being measured. */
    boolean isMeasuring(Event event) {
        return (pendingFailover != null && pendingFailover.event.equals(event))
                || (pendingSwitchover != null && pendingSwitchover.event.equals(event));
    }

    /**
     * Corrects the pending failover's outage duration once the new primary has accepted a write. Returns that primary while it should still
     * be polled for the write; otherwise null.
     */
    @Nullable
    NodeAddress checkFirstWrite(long nowMillis) {
        PendingFailover pending = pendingFailover;
        if (pending == null) {
            return null;
        }
        Long firstWriteMillis = offsetLogs.apply(pending.primary).firstWriteAtMillis();
        if (firstWriteMillis != null) {
            eventLog.replace(pending.event, pending.event.withOutageMillis(firstWriteMillis - pending.lastWriteMillis));
            eventLog.recordOutage(firstWriteMillis - pending.lastWriteMillis);
        } else if (nowMillis - pending.event.at().toEpochMilli() < FIRST_WRITE_TIMEOUT_MILLIS) {
            return pending.primary;
        }
        pendingFailover = null;
        return null;
    }
}
