package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.target.ReplicaWait;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Ensures that a target is written by a single process or by the members of one {@link SlotAssignment}, never by both. Thread-safe. */
public final class Membership {
    /* There is one lease for the whole copy, and one per member. A member's lease is valid only while the target stores the member's
     * assignment. The holder of the whole copy's lease may end the assignment once all members' leases have expired. If a member was only
     * frozen, its next renewal then fails, and the Fence blocks the writes that it has sent. */

    private final CopyOptions options;
    private final MetadataKeys metadataKeys;
    private volatile boolean outlivesAssignment;

    Membership(CopyOptions options) {
        this.options = options;
        this.metadataKeys = options.selection.metadataKeys();
    }

    /** The part of a client name that identifies a member; empty for a single process. "deal" marks the ID of the assignment. */
    String connectionLabel() {
        return options.assignment == null ? "" : "deal." + options.assignment.id() + "." + options.member.index() + ".";
    }

    /** Whether a client name belongs to another member of the same assignment. Such a connection must not be killed. */
    public boolean isOfOtherMember(String connectionName) {
        return options.assignment != null
                && !outlivesAssignment
                && connectionName.contains("deal." + options.assignment.id() + ".")
                && !connectionName.contains(connectionLabel());
    }

    /** Set by the member that removes the assignment at the cut-over. It may go on writing without one, and may fence the other members. */
    public void setOutlivesAssignment(boolean outlives) {
        outlivesAssignment = outlives;
    }

    /** Whether this process is a member, and the server stores its assignment. */
    boolean isAssignmentStored(ServerConnection node) throws RetryLaterException, InterruptedException {
        return options.assignment != null && options.assignment.equals(SlotAssignment.read(node, metadataKeys));
    }

    /** At each renewal: returns why a member may no longer write; null if it may. Restores its assignment if the target was emptied. */
    @Nullable
    String recheckAssignment(ServerConnection node) throws RetryLaterException, InterruptedException {
        return options.assignment == null ? null : recheckAfterLeaseLoss(node);
    }

    /** As {@link #recheckAssignment}. A single process also checks that no members have started while it had no lease. */
    @Nullable
    String recheckAfterLeaseLoss(ServerConnection node) throws RetryLaterException, InterruptedException {
        SlotAssignment ownAssignment = options.assignment;
        if (outlivesAssignment) {
            return null;
        }
        SlotAssignment stored = SlotAssignment.read(node, metadataKeys);
        // A single process may write unless members have an active assignment.
        if (ownAssignment == null) {
            return stored == null || stored.isEnded()
                    ? null
                    : "This process no longer copies to the target: the work is now split among sync"
                            + " processes started with --member (" + stored.memberCount() + " in total)";
        }
        // A member whose assignment is missing: there was a cut-over, a takeover or a flush.
        if (stored == null) {
            // A cut-over leaves a marker in the target, which forbids overwriting the application's data.
            String cutOverRejection = CutOverMark.rejectionReason(CutOverMark.read(node), options);
            if (cutOverRejection != null) {
                return cutOverRejection;
            }
            // A takeover leaves the lease's epoch in place. If that is gone too, the target was emptied.
            if (node.call("GET", metadataKeys.leaseEpochKey()).bytes() == null) {
                write(node, RespCommand.of("SET", metadataKeys.slotAssignmentKey(), ownAssignment.toString(), "NX"));
                stored = SlotAssignment.read(node, metadataKeys);
            }
        }
        return ownAssignment.equals(stored)
                ? null
                : "Sync process " + options.member
                        + " no longer copies to the target: another process has taken over or ended the sync. Restart"
                        + " this process to resume";
    }

    /** Stores a new assignment. The caller holds the lease of the whole copy, and has ended the previous assignment. */
    public void storeAssignment(ServerConnection node, SlotAssignment assignment)
            throws RetryLaterException, InterruptedException {
        write(node, RespCommand.of("SET", metadataKeys.slotAssignmentKey(), assignment.toString()));
    }

    private void write(ServerConnection node, RespCommand setAssignment)
            throws RetryLaterException, InterruptedException {
        node.callInTransaction(setAssignment, setFormatCommand(CopyRecord.FORMAT_WITH_MEMBERS));
    }

    /** Removes an ended assignment, so that a single process of any release can continue. */
    public void removeAssignment(ServerConnection node) throws RetryLaterException, InterruptedException {
        node.callInTransaction(
                RespCommand.of("DEL", metadataKeys.slotAssignmentKey()),
                setFormatCommand(CopyRecord.FORMAT_WITHOUT_MEMBERS));
    }

    /** The format version locks out older releases, which do not know about members. */
    private RespCommand setFormatCommand(int format) {
        return RespCommand.of("HSET", metadataKeys.recordsKey(), CopyRecord.FORMAT_FIELD, Integer.toString(format));
    }

    /**
     * Marks the assignment as ended, and deletes its members' leases. The caller holds the lease of the whole copy. Unless it promotes the
     * target, it first waits until those leases have expired.
     *
     * @throws OperatorNeededException if a member is still running; the message names it
     */
    void endAssignment(TargetAccess targetAccess, SlotAssignment assignment)
            throws RetryLaterException, InterruptedException {
        if (!options.promotes) {
            // connect() would fence the members, which must not happen while one may be alive.
            try (TargetNode records = targetAccess.connectToRecords()) {
                awaitLeaseExpiry(records.connection(), assignment);
            }
        }
        try (TargetNodes primaries = targetAccess.connect()) {
            ReplicaWait replicaWait = ReplicaWait.create(primaries);
            ServerConnection node = primaries.recordsConnection();
            String ended = assignment.asEnded().toString();
            node.call("SET", metadataKeys.slotAssignmentKey(), ended);
            node.call(deleteLeasesCommand(assignment));
            replicaWait.await();
        }
    }

    public RespCommand deleteLeasesCommand(SlotAssignment assignment) {
        List<String> arguments = new ArrayList<>(List.of("DEL"));
        for (Member member : assignment.members()) {
            MemberKeys keys = new MemberKeys(metadataKeys, member);
            arguments.addAll(List.of(keys.leaseOwnerKey(), keys.leaseEpochKey()));
        }
        return RespCommand.of(arguments.toArray(String[]::new));
    }

    private void awaitLeaseExpiry(ServerConnection node, SlotAssignment assignment)
            throws RetryLaterException, InterruptedException {
        List<String> leaseKeys = leaseKeys(metadataKeys, assignment);
        List<RespCommand> ttlQueries =
                leaseKeys.stream().map(key -> RespCommand.of("PTTL", key)).toList();
        List<LeaseRenewalDetector> renewalDetectors =
                leaseKeys.stream().map(_ -> new LeaseRenewalDetector()).toList();
        while (true) {
            List<Reply> ttlReplies = node.callAllOrThrow(ttlQueries);
            boolean isHeld = false;
            for (int i = 0; i < leaseKeys.size(); i++) {
                long millisLeft = ttlReplies.get(i).number(0);
                if (renewalDetectors.get(i).isRenewed(millisLeft)) {
                    String holder = node.get(leaseKeys.get(i));
                    throw new OperatorNeededException(conflictMessage(assignment, String.valueOf(holder), options));
                }
                isHeld |= millisLeft >= 0;
            }
            if (!isHeld) {
                return;
            }
            Thread.sleep(LeaseRenewalDetector.POLL_MILLIS);
        }
    }

    /** For a dry run, which waits for no lease: why a process with these options cannot begin beside the members; null if it can. */
    public static @Nullable String findConflict(ServerConnection node, CopyOptions options, boolean isSameSource)
            throws RetryLaterException, InterruptedException {
        MetadataKeys metadataKeys = options.selection.metadataKeys();
        SlotAssignment assignment = SlotAssignment.read(node, metadataKeys);
        if (assignment == null || (isSameSource && assignment.describeMismatch(options.member, options) == null)) {
            return null;
        }
        for (String leaseKey : leaseKeys(metadataKeys, assignment)) {
            String holder = node.get(leaseKey);
            if (holder != null) {
                return conflictMessage(assignment, holder, options);
            }
        }
        return null;
    }

    private static List<String> leaseKeys(MetadataKeys metadataKeys, SlotAssignment assignment) {
        return assignment.members().stream()
                .map(member -> new MemberKeys(metadataKeys, member).leaseOwnerKey())
                .toList();
    }

    private static String conflictMessage(SlotAssignment assignment, String holder, CopyOptions options) {
        String difference = assignment.describeMismatch(options.eventualMember(), options);
        return "Sync " + holder + " is already copying to this target "
                + (difference == null ? "from another source" : difference)
                + ". All sync processes must use the same source and options. To change the source or the options,"
                + " stop all sync processes first";
    }
}
