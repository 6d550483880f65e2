package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.target.Fence;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.WriteLease;
import dev.lockstep.topology.Message;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The lease that lets only one process at a time run a copy, or one member of it. Copies with {@code --copy-name} each have their own.
 * After a crash, the successor takes over when the lease expires. Thread-safe.
 *
 * <p>The lease key names its owner. The epoch key holds {@code dataId * EPOCHS_PER_DATA_ID + acquisitions}. The data ID is drawn at the
 * first acquisition, and shows later that a server still has the same data.
 */
public final class TargetLease implements WriteLease {
    /* A paused process does not know that its lease has expired, so Fence keeps the target from executing its late requests.
     *
     * The lease is in slot 0 of the target, where a failover may lose it. A renewal handles these cases:
     * 1. The lease names this process: extend it.
     * 2. It names another process, or is missing and the epoch has changed: stop.
     * 3. It is missing and the epoch is unchanged: acquire it again.
     * 4. Both keys are missing: the target was emptied, or its address leads to an unrelated server, whose data must not be removed.
     * Acquire the lease again only if the deployment is empty or is recognised as the target. */

    private static final Logger LOG = LoggerFactory.getLogger(TargetLease.class);
    private static final String CLIENT_NAME_PREFIX = "lockstep-sync-";
    private static final String MEMBER_LABEL = " (member ";
    private static final String PROMOTION_LABEL = " (promotion, run ";
    private static final String LEASE_MILLIS = Long.toString(LeaseRenewalDetector.LEASE_MILLIS);

    private final String owner;
    private final String instanceId;
    private final ServerAccess target;
    private final TargetPin pin;
    private final LongSupplier wallClockMillis;
    private final CopyOptions options;
    private final MetadataKeys metadataKeys;
    private final CopyRegistry registry;
    private final Membership membership;

    private final String leaseKey;
    private final String epochKey;
    private volatile long epoch;
    /** The target's servers when the lease was last seen. */
    private volatile TargetIdentity knownServers = TargetIdentity.UNKNOWN;

    /** Why this process lost the target; null if it has not. */
    private volatile @Nullable String lostReason;

    /** @param source names the source in the target's list of copies, without secrets */
    public TargetLease(ServerAccess target, String source, CopyOptions options, LongSupplier wallClockMillis) {
        this.wallClockMillis = wallClockMillis;
        this.target = target;
        this.pin = new TargetPin(target, options);
        this.options = options;
        this.registry = new CopyRegistry(options.selection, source);
        this.metadataKeys = registry.metadataKeys();
        this.instanceId = Long.toHexString(new SecureRandom().nextLong()); // distinguishes runs within one process
        this.membership = new Membership(options);
        this.leaseKey = new MemberKeys(metadataKeys, options.member).leaseOwnerKey();
        this.epochKey = new MemberKeys(metadataKeys, options.member).leaseEpochKey();
        Member member = options.eventualMember();
        String label = member.isOnly() ? " (run " : MEMBER_LABEL + member + ", run ";
        this.owner = "process " + ProcessHandle.current().pid() + " on " + host()
                + (options.promotes ? PROMOTION_LABEL : label) + instanceId + ")";
    }

    private static String host() {
        try {
            return InetAddress.getLocalHost().getHostName();
        } catch (UnknownHostException e) {
            return "unknown host";
        }
    }

    /** Creates the access through which this process writes while it holds the lease. */
    public TargetAccess newAccess(Consumer<String> warnings, LongSupplier nanoClock) {
        Fence fence = new Fence(this, metadataKeys, options.allowsUnfencedTarget, warnings);
        return new TargetAccess(target, options.selection, fence, options.newThrottle(nanoClock), nanoClock);
    }

    /** This process, as the lease names it. */
    public String owner() {
        return owner;
    }

    public CopyRegistry registry() {
        return registry;
    }

    public Membership membership() {
        return membership;
    }

    public TargetPin pin() {
        return pin;
    }

    @Override
    public Member member() {
        return options.member;
    }

    @Override
    public String connectionNamePrefix() {
        return CLIENT_NAME_PREFIX + (metadataKeys.isNamed() ? metadataKeys.name() + ":" : "")
                + membership.connectionLabel() + epoch + "-" + instanceId;
    }

    @Override
    public boolean isOfOtherMember(String connectionName) {
        return membership.isOfOtherMember(connectionName);
    }

    @Override
    public boolean isOfThisCopy(String connectionName) {
        return metadataKeys.isNamed()
                ? connectionName.startsWith(CLIENT_NAME_PREFIX + metadataKeys.name() + ":")
                : connectionName.startsWith(CLIENT_NAME_PREFIX) && !connectionName.contains(":");
    }

    /**
     * Takes the lease. Waits for the end of a lease that is not being renewed, except in a promotion, which overwrites it.
     *
     * @throws OperatorNeededException if another live process is the owner; the message names it
     */
    void acquire(ServerConnection node) throws RetryLaterException, InterruptedException {
        stopIfRejected(node, pin.rejectionReason(node));
        LeaseRenewalDetector renewalDetector = new LeaseRenewalDetector();
        RespCommand take = options.promotes
                ? RespCommand.of("SET", leaseKey, owner, "PX", LEASE_MILLIS)
                : RespCommand.of("SET", leaseKey, owner, "NX", "PX", LEASE_MILLIS);
        while (!(node.call(take) instanceof Reply.Status)) {
            pollOwner(node, renewalDetector);
        }
        long acquired = node.call("INCR", epochKey).number(0);
        if (acquired < TargetIdentity.EPOCHS_PER_DATA_ID) { // the epoch has no data ID yet
            acquired += chooseDataId(node) * TargetIdentity.EPOCHS_PER_DATA_ID;
            node.call("SET", epochKey, Long.toString(acquired));
        }
        epoch = acquired;
        stopIfRejected(node, membership.recheckAssignment(node));
    }

    /** A member takes the whole copy's data ID. Otherwise the pinned one is reused, so that the pins of all processes stay valid. */
    private long chooseDataId(ServerConnection node) throws RetryLaterException, InterruptedException {
        long ofWholeCopy =
                options.member.isOnly() ? 0 : TargetIdentity.dataIdOf(node.get(metadataKeys.leaseEpochKey()));
        return ofWholeCopy != 0
                ? ofWholeCopy
                : pin.dataId().orElseGet(() -> new SecureRandom().nextLong(1, TargetIdentity.EPOCHS_PER_DATA_ID));
    }

    /** Waits until nobody holds the lease. It writes nothing, and so works on a server that is out of memory. */
    public void awaitNoOwner(ServerConnection node) throws RetryLaterException, InterruptedException {
        LeaseRenewalDetector renewalDetector = new LeaseRenewalDetector();
        while (node.call("GET", leaseKey).bytes() != null) {
            pollOwner(node, renewalDetector);
        }
    }

    /** Sleeps for one poll interval. Throws instead if the lease's TTL shows that its holder is alive and still renews it. */
    private void pollOwner(ServerConnection node, LeaseRenewalDetector renewalDetector)
            throws RetryLaterException, InterruptedException {
        String holder = node.get(leaseKey);
        boolean isRenewed =
                renewalDetector.isRenewed(node.call("PTTL", leaseKey).number(0));
        // A member holds the lease of the whole copy only to assign the slots, and then releases it.
        boolean isAssigningSlots = options.assigningMember != null && holder != null && holder.contains(MEMBER_LABEL);
        if (isRenewed && !isAssigningSlots) {
            throw new OperatorNeededException("Another process is copying to this target"
                    + (metadataKeys.isNamed() ? " under the name '" + metadataKeys.name() + "'" : "")
                    + (options.member.isOnly() ? "" : " with --member " + options.member) + ": " + holder
                    + ". Stop that process first"
                    + (options.member.isOnly() ? "" : ", or give this process a different --member index"));
        }
        if (isRenewed) {
            LOG.info("Waiting for sync {} to prepare the target", holder);
        }
        Thread.sleep(LeaseRenewalDetector.POLL_MILLIS);
    }

    /** Unless the rejection is null, gives up the target for good, and throws. If a promotion is the cause, the message says that. */
    private void stopIfRejected(ServerConnection node, @Nullable String rejection)
            throws RetryLaterException, InterruptedException {
        if (rejection == null) {
            return;
        }
        boolean hasHeldLease = epoch != 0;
        if (!hasHeldLease || !isPromoted(node)) {
            lostReason = rejection;
        } else if (options.promotes) {
            throw new RetryLaterException("another command is already promoting the target");
        } else {
            pin.onHandedOver(CutOverMark.latestOf(metadataKeys, CutOverMark.read(node))
                    .map(CutOverMark::time)
                    .orElse(Instant.ofEpochMilli(wallClockMillis.getAsLong())));
            lostReason = "Sync has stopped, because the target was promoted with cut-over --source-lost. Disable any"
                    + " automatic restart of this sync";
        }
        throwIfLost();
    }

    /** Whether a promotion of this copy has the lease, or has left its mark. */
    private boolean isPromoted(ServerConnection node) throws RetryLaterException, InterruptedException {
        String holder = node.callOrError("GET", metadataKeys.leaseOwnerKey()).string();
        return (holder != null && holder.contains(PROMOTION_LABEL))
                || (node.callOrError("EXISTS", metadataKeys.promotionKey()).number(0) > 0
                        && CutOverMark.rejectionReason(CutOverMark.read(node), options) != null);
    }

    /** Renews the lease, and remembers the servers' IDs, to recognise the target if the lease is lost. Call it every second or two. */
    void renewAndTrackServers(ServerConnection node) throws RetryLaterException, InterruptedException {
        // Read first, so that the renewal confirms that these servers are the target.
        TargetIdentity servers = TargetIdentity.ofServers(node, target.isSharded());
        renew(node);
        knownServers = servers;
        pin.update(servers, node);
    }

    /** Checks that new connections have reached the deployment in which the lease was just renewed. */
    @Override
    public void requireSameTarget(List<ServerConnection> nodes) throws RetryLaterException, InterruptedException {
        List<Reply> replies = ServerConnection.callEach(
                nodes, target.isSharded() ? RespCommand.CLUSTER_NODES : RespCommand.of("GET", leaseKey));
        for (int i = 0; i < nodes.size(); i++) {
            Reply reply = replies.get(i);
            boolean isSame = target.isSharded()
                    ? knownServers.matches(TargetIdentity.ofCluster(reply))
                    : owner.equals(reply.string());
            if (!isSame) {
                throw new RetryLaterException(Message.of("sync.target.other-server", nodes.get(i)));
            }
        }
    }

    @Override
    public void renew(ServerConnection node) throws RetryLaterException, InterruptedException {
        String holder = node.get(leaseKey);
        if (holder == null && verifyMayReacquire(node)) {
            holder = reacquire(node);
        }
        if (!owner.equals(holder)) {
            // Case 2 above. Both calls throw; they differ only in the explanation.
            if (!hasOwnDataId(node) && !knownServers.matches(TargetIdentity.ofServers(node, target.isSharded()))) {
                stopIfRejected(
                        node,
                        "Target node " + node + " is not the same server as before, and is used by another sync."
                                + " Check which server the target address points to");
            }
            stopIfRejected(
                    node,
                    "This process no longer copies to the target: " + (holder == null ? "a newer process" : holder)
                            + " took over while this process was stalled or disconnected");
        }
        node.call("PEXPIRE", leaseKey, LEASE_MILLIS);
        stopIfRejected(node, membership.recheckAssignment(node));
        registry.restoreEntry(node);
    }

    /** Whether the node has the data in which this process took the lease. */
    public boolean hasOwnDataId(ServerConnection node) throws RetryLaterException, InterruptedException {
        return isOfOwnData(node.get(epochKey));
    }

    private boolean isOfOwnData(@Nullable String storedEpoch) {
        return TargetIdentity.dataIdOf(storedEpoch) == epoch / TargetIdentity.EPOCHS_PER_DATA_ID;
    }

    /** Tries to take the missing lease, and returns its holder. */
    private @Nullable String reacquire(ServerConnection node) throws RetryLaterException, InterruptedException {
        registry.restoreAfterLeaseLoss(node); // before any other key, so that the other copies recognise the server
        stopIfRejected(node, membership.recheckAfterLeaseLoss(node));
        node.call("SET", leaseKey, owner, "NX", "PX", LEASE_MILLIS);
        String holder = node.get(leaseKey);
        if (owner.equals(holder)) {
            node.call("SET", epochKey, Long.toString(epoch), "NX");
        }
        return holder;
    }

    /**
     * Whether this process may acquire a missing lease again (cases 3 and 4 above). In case 4 it also adopts the servers as its target.
     *
     * @throws OperatorNeededException if this is another server, with data of its own, or a cut-over has ended the copy
     */
    private boolean verifyMayReacquire(ServerConnection node) throws RetryLaterException, InterruptedException {
        String storedEpoch = node.get(epochKey);
        if (isOfOwnData(storedEpoch)) {
            return Long.toString(epoch).equals(storedEpoch);
        }
        // A later process may have handed the target over to the application while this one was frozen.
        stopIfRejected(node, CutOverMark.rejectionReason(CutOverMark.read(node), options));
        TargetIdentity servers = TargetIdentity.ofServers(node, target.isSharded());
        // The last test repeats the first, since another thread of this copy may just have adopted the servers and
        // written those keys. Another process would have left its registry entry or assignment.
        if (!knownServers.matches(servers)
                && TargetIdentity.holdsKeys(target, node)
                && !isRecognisedAsTarget(node, servers)) {
            stopIfRejected(
                    node,
                    "Target node " + node + " is not the same server as before, and holds other data. Check which"
                            + " server the target address points to. "
                            + pin.overwriteAdvice());
        }
        knownServers = servers; // set before writing, or another thread would take those keys for foreign data
        return storedEpoch == null;
    }

    private boolean isRecognisedAsTarget(ServerConnection node, TargetIdentity servers)
            throws RetryLaterException, InterruptedException {
        return knownServers.matches(servers) || registry.listsKnownCopy(node) || membership.isAssignmentStored(node);
    }

    private boolean hasRecordedCopy(ServerConnection node) throws RetryLaterException, InterruptedException {
        Reply selection = node.call("HGET", metadataKeys.recordsKey(), CopyRecord.SELECTION_FIELD);
        return selection.bytes() != null;
    }

    /** @throws OperatorNeededException if another process is the owner, or the target is another server now */
    public void throwIfLost() {
        String reason = lostReason;
        if (reason != null) {
            throw new OperatorNeededException(reason);
        }
    }

    /** The commands that restore the lease and the epoch, for the transaction that flushes the target. */
    public List<RespCommand> restoreCommands() {
        return List.of(
                RespCommand.of("SET", leaseKey, owner, "PX", LEASE_MILLIS),
                RespCommand.of("SET", epochKey, Long.toString(epoch)));
    }

    /** Deletes the lease, so that a successor need not wait. A first run that has recorded no copy leaves no epoch behind either. */
    void release(ServerConnection node) throws RetryLaterException, InterruptedException {
        if (owner.equals(node.get(leaseKey))) {
            boolean unused =
                    epoch % TargetIdentity.EPOCHS_PER_DATA_ID == 1 && options.member.isOnly() && !hasRecordedCopy(node);
            node.call(unused ? RespCommand.of("DEL", leaseKey, epochKey) : RespCommand.of("DEL", leaseKey));
        }
    }
}
