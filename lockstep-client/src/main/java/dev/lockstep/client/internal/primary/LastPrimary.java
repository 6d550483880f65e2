package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.history.ShardHistory;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ReachedServer;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The state that survives a reconnect to a shard's primary: the identity and replication state of the last primary, and the unresolved
 * marks. A mark is a placeholder for the replication position of some commands. The next INFO normally resolves it; after a link
 * (connection) is lost, the next link has to. Thread-safe.
 */
final class LastPrimary {

    private @Nullable String serverId;
    private @Nullable NodeAddress address;
    private @Nullable ReplicationInfo lastInfo;
    private @Nullable Position finalPosition;
    private int generatedIdCount;
    private final List<PrimaryLinkHandler> lostHandlers = new ArrayList<>();
    private final List<PositionMark> executedMarks = new ArrayList<>();
    private final List<PositionMark> nextPrimaryMarks = new ArrayList<>();

    synchronized boolean hasServerId(String other) {
        return other.equals(serverId);
    }

    /**
     * Assigns a server ID to the primary that a new link has reached. Without a run ID and a replication ID, each link may have reached
     * another server. A process that was demoted and promoted again gets a new ID, since it may have other data now.
     */
    synchronized String assignServerId(ReachedServer server) {
        if (serverId != null && server.hasServerId(serverId)) {
            return wasDemoted(server.standing().info()) ? server.derivedServerId(++generatedIdCount) : serverId;
        }
        String runId = server.runId();
        if (runId != null) {
            return runId;
        }
        boolean same = lastInfo != null
                && lastInfo.position().history().equals(server.standing().history());
        return same && serverId != null ? serverId : "nameless-" + ++generatedIdCount;
    }

    /** Remembers the mark of a command that the last primary executed on another connection while the shared link was down. */
    synchronized PositionMark addExecutedMark(PositionMark mark) {
        executedMarks.add(mark);
        return mark;
    }

    /** Remembers a mark that stands for the data with which the next primary begins. */
    synchronized PositionMark addNextPrimaryMark(PositionMark mark) {
        nextPrimaryMarks.add(mark);
        return mark;
    }

    synchronized void onLinkLost(PrimaryLinkHandler handler) {
        lostHandlers.add(handler);
    }

    /** The last primary, if a link to it ended before it had reported the position of its last commands; null otherwise. */
    synchronized @Nullable NodeAddress addressIfFinalPositionUnknown() {
        return lostHandlers.stream().anyMatch(PrimaryLinkHandler::hasUnresolvedMarks) ? address : null;
    }

    /**
     * Records the last primary's position from a new connection to it. That covers all that it executed on the lost links.
     *
     * @param isTooLate whether the client has stopped waiting for this position
     */
    synchronized void recordFinalPosition(ReachedServer server, BooleanSupplier isTooLate) {
        ReplicationInfo before = lastInfo;
        ReplicationInfo current = server.standing().info();
        if (!isTooLate.getAsBoolean()
                && serverId != null
                && server.hasServerId(serverId)
                && before != null
                && current != null) {
            finalPosition = wasDemoted(current)
                    ? PrimaryLinkHandler.finalPositionAsPrimary(before.position(), current)
                    : current.position();
        }
    }

    /** Whether a later INFO of the same process shows that it is a replica, or has been one meanwhile. */
    synchronized boolean wasDemoted(@Nullable ReplicationInfo later) {
        return lastInfo != null && later != null && PrimaryLinkHandler.wasDemoted(lastInfo.position(), later);
    }

    /** Stores the primary's latest INFO, and returns the previous one. */
    synchronized @Nullable ReplicationInfo updateInfo(ReplicationInfo latest) {
        ReplicationInfo previous = lastInfo;
        lastInfo = latest;
        return previous;
    }

    /** Makes the new link's server the last primary, and returns the unresolved state. */
    synchronized Change changeTo(NodeLink next) {
        boolean sameProcess = hasServerId(next.identity.serverId());
        boolean knownToDiffer = !sameProcess && (next.identity.runId() != null || next.initialReplicationInfo != null);
        Change change = new Change(
                List.copyOf(lostHandlers),
                List.copyOf(executedMarks),
                List.copyOf(nextPrimaryMarks),
                knownToDiffer ? address : null,
                sameProcess ? lastInfo : null,
                finalPosition);
        finalPosition = null;
        lostHandlers.clear();
        executedMarks.clear();
        nextPrimaryMarks.clear();
        serverId = next.identity.serverId();
        address = next.address;
        lastInfo = next.initialReplicationInfo;
        return change;
    }

    /**
     * The change from the lost links to a new one.
     *
     * @param formerPrimary the former primary; null unless the process is known to be another one
     * @param previous the last report of the same process; null if the process is another one
     * @param finalPosition covers all that the former primary executed on the lost links; null if that is unknown
     */
    record Change(
            List<PrimaryLinkHandler> lostHandlers,
            List<PositionMark> executedMarks,
            List<PositionMark> nextPrimaryMarks,
            @Nullable NodeAddress formerPrimary,
            @Nullable ReplicationInfo previous,
            @Nullable Position finalPosition) {

        /** Resolves the marks, and keeps later reads from going back behind what the lost links have returned. */
        void applyTo(ShardHistory history, @Nullable ReplicationInfo initialInfo, PositionMark currentMark) {
            if (initialInfo == null) {
                history.onNoReplicationInfo();
            }
            boolean marksMayBeTooLow = resolveMarks(initialInfo, currentMark);
            if (marksMayBeTooLow) {
                history.flagSharedRollback();
            }
            // A demoted primary may have answered the last reads as a replica, with the next primary's writes.
            if (marksMayBeTooLow || finalPosition != null) {
                history.raiseReplicaFloor(currentMark);
            }
        }

        /**
         * Resolves all marks. Returns whether some reads got only the last known position, which may be too low.
         *
         * @param initialInfo the new primary's INFO from the handshake; null if it reports no replication ID
         * @param currentMark covers everything that the new primary has executed so far
         */
        private boolean resolveMarks(@Nullable ReplicationInfo initialInfo, PositionMark currentMark) {
            // The same process still holds all that it executed.
            Position upperBound = previous == null || initialInfo == null ? finalPosition : initialInfo.position();
            boolean mayBeTooLow = false;
            for (PrimaryLinkHandler old : lostHandlers) {
                mayBeTooLow |= old.resolveAllMarks(upperBound);
            }
            // A command on another connection may have run after the handshake, but not after the next INFO.
            for (PositionMark mark : executedMarks) {
                if (previous == null && initialInfo != null) {
                    mark.resolve(null);
                } else {
                    currentMark.whenResolved(() -> mark.resolveFrom(currentMark));
                }
            }
            nextPrimaryMarks.forEach(mark -> currentMark.whenResolved(() -> mark.resolveFrom(currentMark)));
            return mayBeTooLow;
        }
    }
}
