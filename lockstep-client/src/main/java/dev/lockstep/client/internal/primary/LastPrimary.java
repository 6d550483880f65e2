package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.history.ShardHistory;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ReachedServer;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.Standing;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Remembers a shard's last primary while the client's main link (the connection that all ordinary commands share) is down, so that the next
 * link can determine what was lost. Thread-safe.
 *
 * <p>The next INFO on the link normally resolves a mark. If the link is lost first, {@link Change#resolveMarks} does so for the next link.
 *
 * <p>A <em>server ID</em> identifies one uninterrupted term of a process as primary. It is normally the process's {@code run_id}, with a
 * suffix if the process was demoted and promoted again. A server without a run ID gets a generated ID.
 */
final class LastPrimary {

    private @Nullable String serverId;
    private @Nullable NodeAddress address;
    private @Nullable ReplicationInfo lastInfo;
    /** The last primary's position after all commands of the lost links; null if it is unknown. */
    private @Nullable Position finalPosition;

    private int generatedIdCount;
    /** The handlers of the lost links, which hold those links' unresolved marks. */
    private final List<PrimaryLinkHandler> lostHandlers = new ArrayList<>();

    private final List<PositionMark> dedicatedConnectionMarks = new ArrayList<>();
    private final List<PositionMark> nextPrimaryMarks = new ArrayList<>();

    synchronized boolean hasServerId(String other) {
        return other.equals(serverId);
    }

    /** Returns the server ID for the primary that a new link has reached. */
    synchronized String assignServerId(ReachedServer server) {
        Standing handshake = server.standing();
        // The same process keeps its ID, unless it was a replica meanwhile and so may have other data.
        if (serverId != null && server.hasServerId(serverId)) {
            return wasDemoted(handshake.info()) ? server.derivedServerId(++generatedIdCount) : serverId;
        }
        String runId = server.runId();
        if (runId != null) {
            return runId;
        }
        // Without a run ID, only an unchanged replication ID shows that this is the same server.
        boolean sameReplicationId =
                lastInfo != null && lastInfo.position().replicationId().equals(handshake.replicationId());
        return sameReplicationId && serverId != null ? serverId : "nameless-" + ++generatedIdCount;
    }

    /** Remembers the mark of a command that the last primary executed on a dedicated connection while the main link was down. */
    synchronized PositionMark addExecutedMark(PositionMark mark) {
        dedicatedConnectionMarks.add(mark);
        return mark;
    }

    /** Remembers a mark that will be resolved to the next primary's position, once the client has connected to it. */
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
            finalPosition =
                    wasDemoted(current) ? finalPositionAsPrimary(before.position(), current) : current.position();
        }
    }

    /** Whether a later INFO of the same process shows that it is a replica, or has been one meanwhile. */
    synchronized boolean wasDemoted(@Nullable ReplicationInfo later) {
        return lastInfo != null && later != null && wasDemoted(lastInfo.position(), later);
    }

    /**
     * Returns the position that a demoted node had when it stopped being a primary; null if its INFO does not show that.
     *
     * <p>Until the node replicates from another primary, that is its current position. After a partial resynchronisation, it is the node's
     * previous replication ID and offset. After a full resynchronisation, the position is gone.
     *
     * @param last the node's last known position as a primary
     */
    static @Nullable Position finalPositionAsPrimary(@Nullable Position last, ReplicationInfo info) {
        if (last == null || info.role() != Role.REPLICA) {
            return null;
        }
        long finalOffset = info.offsetIn(last.replicationId());
        return finalOffset > 0 && finalOffset >= last.offset() ? new Position(last.replicationId(), finalOffset) : null;
    }

    /**
     * Whether a node is a replica now, or has followed another primary and was then promoted again. A full resynchronisation may
     * have replaced what it had executed, so its present position does not cover that.
     *
     * @param last the node's last position as a primary
     */
    static boolean wasDemoted(@Nullable Position last, ReplicationInfo info) {
        String parent = info.parentReplicationId();
        return info.role() != Role.PRIMARY
                || (last != null
                        && parent != null
                        && !last.replicationId().equals(parent)
                        && !last.replicationId().equals(info.position().replicationId()));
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
                List.copyOf(dedicatedConnectionMarks),
                List.copyOf(nextPrimaryMarks),
                knownToDiffer ? address : null,
                sameProcess ? lastInfo : null,
                finalPosition);
        finalPosition = null;
        lostHandlers.clear();
        dedicatedConnectionMarks.clear();
        nextPrimaryMarks.clear();
        serverId = next.identity.serverId();
        address = next.address;
        lastInfo = next.initialReplicationInfo;
        return change;
    }

    /**
     * The state that a new link takes over from the lost ones.
     *
     * @param formerPrimary the former primary's address; null unless the new link is known to have reached a different primary
     * @param sameServerInfo the last INFO before the reconnect, if the server ID is unchanged; null otherwise
     * @param finalPosition the former primary's position after all commands of the lost links; null if it is unknown
     */
    record Change(
            List<PrimaryLinkHandler> lostHandlers,
            List<PositionMark> dedicatedConnectionMarks,
            List<PositionMark> nextPrimaryMarks,
            @Nullable NodeAddress formerPrimary,
            @Nullable ReplicationInfo sameServerInfo,
            @Nullable Position finalPosition) {

        /** Resolves the marks, and ensures that replicas do not serve older data than the lost links have returned. */
        void applyTo(ShardHistory history, @Nullable ReplicationInfo initialInfo, PositionMark currentMark) {
            if (initialInfo == null) {
                history.onNoReplicationInfo();
            }
            boolean marksMayBeTooLow = resolveMarks(initialInfo, currentMark);
            if (marksMayBeTooLow) {
                // The failover may have lost data that those reads saw, so flag a possible rollback for calls without
                // an explicit session.
                history.flagSharedRollback();
            }
            // A demoted primary may have answered the last reads as a replica, and so with the next primary's writes.
            // Replicas must therefore reach the new primary's current position before they serve consistent reads.
            if (marksMayBeTooLow || finalPosition != null) {
                history.replicaFloor.raise(currentMark);
            }
        }

        /**
         * Resolves all marks. Returns whether some reads got only the last known position, which may be too low.
         *
         * @param initialInfo the new primary's INFO from the handshake; null if it reports no replication ID
         * @param currentMark covers everything that the new primary has executed so far
         */
        private boolean resolveMarks(@Nullable ReplicationInfo initialInfo, PositionMark currentMark) {
            // If the server is the same, its current position includes all commands of the lost links. Otherwise only
            // the former primary's final position does.
            Position upperBound = isSameServer() && initialInfo != null ? initialInfo.position() : finalPosition;
            boolean mayBeTooLow = false;
            for (PrimaryLinkHandler old : lostHandlers) {
                mayBeTooLow |= old.resolveAllMarks(upperBound);
            }
            // If another server is the primary now, the position of a command on a dedicated connection is unknown.
            // Otherwise use the next INFO, since the command may have run after the handshake.
            for (PositionMark mark : dedicatedConnectionMarks) {
                if (!isSameServer() && initialInfo != null) {
                    mark.resolveAsUnknown();
                } else {
                    currentMark.whenResolved(() -> mark.resolveFrom(currentMark));
                }
            }
            nextPrimaryMarks.forEach(mark -> currentMark.whenResolved(() -> mark.resolveFrom(currentMark)));
            return mayBeTooLow;
        }

        private boolean isSameServer() {
            return sameServerInfo != null;
        }
    }
}
