package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.failure.ErrorReplyException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetFacts;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.ErrorCode;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Acquires the target's lease, and renews it on a background thread. With the lease, it reads what a copy needs to begin: the target's
 * capabilities, and the stored progress.
 *
 * <p>A single process holds the lease of the whole copy. It first ends any slot assignment, without which members may not write.
 */
public final class LeaseKeeper implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(LeaseKeeper.class);
    public static final long RENEW_INTERVAL_MILLIS = 2_000;

    private final TargetAccess targetAccess;
    private final TargetLease lease;
    private final CopyOptions options;
    private final Thread thread;
    private CopyRecord storedRecord = CopyRecord.EMPTY;
    private @Nullable SlotAssignment assignment;
    /** The node that stores the lease and the copy's records; null while disconnected. */
    private @Nullable TargetNode recordsNode;

    private volatile @Nullable RuntimeException failure;

    private LeaseKeeper(TargetAccess targetAccess, TargetLease lease, CopyOptions options) {
        this.targetAccess = targetAccess;
        this.lease = lease;
        this.options = options;
        this.thread = Thread.ofPlatform().daemon().name("lockstep-keeper").unstarted(this::renewUntilStopped);
    }

    public static LeaseKeeper start(TargetAccess targetAccess, TargetLease lease, CopyOptions options)
            throws InterruptedException {
        LeaseKeeper keeper = new LeaseKeeper(targetAccess, lease, options);
        try {
            keeper.acquire();
            keeper.thread.start();
            // A member, or a process about to become one, may be able to join the assignment.
            boolean isSingleProcess = options.member.isOnly() && options.assigningMember == null;
            if (isSingleProcess) {
                keeper.endAssignment();
            }
        } catch (RetryLaterException e) {
            keeper.close();
            throw new OperatorNeededException(
                    "Cannot acquire the lease (write lock) on the target: " + e.getMessage()
                            + (e.code() == ErrorCode.NOREPLICAS
                                    ? ". If a cut-over has closed the target, run lockstep reopen"
                                    : ""),
                    e);
        } catch (ErrorReplyException e) {
            keeper.close();
            throw new ErrorReplyException(
                    "Cannot take the lease on the target. First check that this is the right deployment. "
                            + e.getMessage(),
                    e.error());
        } catch (RuntimeException | InterruptedException e) {
            keeper.close();
            throw e;
        }
        return keeper;
    }

    private void acquire() throws RetryLaterException, InterruptedException {
        ServerConnection node = connection();
        lease.acquire(node);
        lease.renewAndTrackServers(node);
        // Dumps a key that acquiring the lease has just written, as a sample of the target's DUMP format.
        String epochKey = new MemberKeys(options.selection.metadataKeys(), options.member).leaseEpochKey();
        byte[] samplePayload = node.call("DUMP", epochKey).bytes();
        if (samplePayload == null) {
            throw new RetryLaterException(Message.of("sync.target.lease-vanished"));
        }
        targetAccess.setFacts(TargetFacts.query(node, targetAccess.servers().isSharded(), samplePayload));
        lease.registry().deleteRecordsIfUnregistered(node);
        assignment = SlotAssignment.read(node, options.selection.metadataKeys());
        readRecord(node);
    }

    private void readRecord(ServerConnection node) throws RetryLaterException, InterruptedException {
        storedRecord = TargetStore.readCopyRecord(node, options.selection.metadataKeys())
                .forMember(options.member);
    }

    /**
     * Ends the slot assignment that was found with the lease, and reads again what its members have recorded.
     *
     * @throws OperatorNeededException if a member is still running; the message names it
     */
    public void endAssignment() throws RetryLaterException, InterruptedException {
        if (assignment != null && !assignment.isEnded()) {
            lease.membership().endAssignment(targetAccess, assignment);
            try (TargetNode records = targetAccess.connectToRecords()) { // the renewal thread uses connection()
                readRecord(records.connection());
            }
        }
    }

    /** Whether the target had a slot assignment, even an ended one, when the lease was acquired. */
    public boolean hadAssignment() {
        return assignment != null;
    }

    private ServerConnection connection() throws RetryLaterException, InterruptedException {
        TargetNode current = recordsNode;
        if (current == null || current.link().isLost()) {
            current = targetAccess.connectToRecords();
            recordsNode = current;
        }
        return current.connection();
    }

    private void disconnect() {
        if (recordsNode != null) {
            recordsNode.close();
            recordsNode = null;
        }
    }

    /** The copy's stored state as of when the lease was acquired, or when the slot assignment was ended. */
    public CopyRecord storedRecord() {
        return storedRecord;
    }

    private void renewUntilStopped() {
        while (!Thread.currentThread().isInterrupted()) {
            try {
                Thread.sleep(RENEW_INTERVAL_MILLIS);
                lease.renewAndTrackServers(connection());
            } catch (RetryLaterException e) {
                LOG.info("Cannot renew the lease (write lock) on the target: {}; retrying", e.getMessage());
                disconnect();
            } catch (InterruptedException e) {
                return;
            } catch (RuntimeException e) {
                failure = e;
                return;
            }
        }
    }

    /** @throws RuntimeException if this process has lost the lease */
    public void throwIfFailed() {
        RuntimeException cause = failure;
        if (cause != null) {
            throw cause;
        }
    }

    public void stopRenewing() throws InterruptedException {
        thread.interrupt();
        thread.join();
    }

    @Override
    public void close() {
        thread.interrupt();
        try {
            thread.join(targetAccess.timeout().toMillis());
            if (recordsNode != null) {
                lease.release(connection());
                targetAccess.fence().revokeOwnPermits(targetAccess);
            }
        } catch (RetryLaterException | RuntimeException e) {
            LOG.info(
                    "Cannot release the lease (write lock) on the target: {}. The lease will expire automatically",
                    e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            disconnect();
        }
    }
}
