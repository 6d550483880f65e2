package dev.lockstep.sync.internal.copy.lifecycle;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copy.copier.CopyEvents;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.preflight.CopyMethod;
import dev.lockstep.sync.internal.copy.preflight.InspectedDeployment;
import dev.lockstep.sync.internal.copy.preflight.OverwriteCheck;
import dev.lockstep.sync.internal.copy.preflight.PreflightRun;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.WriteBlock;
import dev.lockstep.sync.internal.transfer.source.PsyncSupport;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.CopyRecord;
import dev.lockstep.sync.internal.transfer.state.LeaseKeeper;
import dev.lockstep.sync.internal.transfer.state.SlotAssignment;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts a copy: the constructor runs the checks, and {@link #start} acquires the lease and prepares the target. Confined to one thread.
 *
 * <p>If members share the copy, the first to start prepares the target, and stores the slot assignment there.
 */
final class CopyStartup {

    private static final Logger LOG = LoggerFactory.getLogger(CopyStartup.class);

    /**
     * A copy that is ready to run. The caller closes the lease keeper.
     *
     * @param storedRecord the progress stored in the target, from which the copy resumes
     * @param copyMethod whether to copy by PSYNC or key by key
     */
    record Result(CopyParts parts, LeaseKeeper leaseKeeper, CopyRecord storedRecord, CopyMethod copyMethod) {}

    private final ServerAccess source;
    private final ServerAccess target;
    private final CopyOptions options;
    private final CopyEvents events;
    private final Clocks clocks;
    private final PreflightRun preflight;
    private final PsyncSupport psyncSupport;
    private final InspectedDeployment inspectedSource;
    /** Whether the target refuses writes, because it was the source of an earlier cut-over that this copy reverses. */
    private final boolean isTargetClosed;

    CopyStartup(ServerAccess source, ServerAccess target, CopyOptions options, CopyEvents events, Clocks clocks)
            throws InterruptedException {
        this.source = source;
        this.target = target;
        this.options = options;
        this.events = events;
        this.clocks = clocks;
        this.preflight = new PreflightRun(source, target, options);
        this.psyncSupport = preflight.awaitPsyncSupport();
        preflight.requireCopyPossible(psyncSupport);
        this.isTargetClosed = checkClosedTarget();
        // Throws if the source is itself a copy of the target, or another copy conflicts with this one.
        this.inspectedSource = preflight.checkOtherCopies();
        preflight.awaitTargetUnpaused();
    }

    Result start() throws InterruptedException {
        try {
            if (isTargetClosed) {
                reopenTarget();
            }
            CopyParts parts =
                    newParts(options.member.isOnly() ? options : options.withAssignment(getOrCreateAssignment()));
            LeaseKeeper leaseKeeper = LeaseKeeper.start(parts.targetAccess(), parts.lease(), parts.options());
            boolean succeeded = false;
            try {
                CopyRecord storedRecord =
                        options.member.isOnly() ? startAlone(parts, leaseKeeper) : startAsMember(parts, leaseKeeper);
                parts.lease().pin().activate(); // from now on, a restart refuses any other target
                succeeded = true;
                return new Result(parts, leaseKeeper, storedRecord, preflight.chooseMethod(psyncSupport, storedRecord));
            } finally {
                if (!succeeded) {
                    leaseKeeper.close();
                }
            }
        } catch (RetryLaterException e) {
            throw TargetPreparation.preparationFailed(e);
        }
    }

    private CopyParts newParts(CopyOptions effectiveOptions) {
        return CopyParts.create(
                target, source.deployment().toString(), effectiveOptions, events::warnNotCopied, clocks);
    }

    /** Returns whether the target is closed. If so, it throws unless the user has allowed the copy to overwrite it. */
    private boolean checkClosedTarget() throws InterruptedException {
        CopyParts parts = newParts(options.with(next -> next.member = Member.ONLY));
        try {
            if (!WriteBlock.isBlocked(target)) {
                return false;
            }
            preflight.checkSelection();
            try (TargetNodes primaries = parts.targetAccess().connectWithoutLease()) {
                new OverwriteCheck(source, primaries, parts)
                        .requireConsent(/* isOtherSource= */ false, /* wasClosed= */ true);
            }
            return true;
        } catch (RetryLaterException e) {
            throw TargetPreparation.preparationFailed(e);
        }
    }

    private void reopenTarget() throws RetryLaterException, InterruptedException {
        WriteBlock.Reopened reopened = WriteBlock.lift(target);
        LOG.info("Reopened the target, which a cut-over had closed to writes");
        reopened.warnings().forEach(warning -> LOG.warn("{}", warning));
    }

    /** Starts as the only process. If members shared the copy before, this process takes over their slots. */
    private CopyRecord startAlone(CopyParts parts, LeaseKeeper leaseKeeper)
            throws RetryLaterException, InterruptedException {
        CopyRecord storedRecord = prepare(parts, leaseKeeper.storedRecord());
        return leaseKeeper.hadAssignment()
                ? new SlotAssigner(source, parts.targetAccess(), parts.lease(), parts.options()).takeOverFromMembers()
                : storedRecord;
    }

    /** Starts as a member. The member that stored the slot assignment has already prepared the target. */
    private CopyRecord startAsMember(CopyParts parts, LeaseKeeper leaseKeeper)
            throws RetryLaterException, InterruptedException {
        try (TargetNode metadataNode = parts.targetAccess().connectToRecords()) {
            // Adds a named copy to the target's list of copies. Throws if another copy conflicts with it.
            parts.lease().registry().register(metadataNode.connection());
        }
        return leaseKeeper.storedRecord();
    }

    /**
     * Returns the record to start from: the stored one if the copy can resume, or else a new one. Before a new copy, this method checks
     * that the user's key mapping does not turn two source keys into one, and that the selection matches a key.
     */
    private CopyRecord prepare(CopyParts parts, CopyRecord existing) throws InterruptedException {
        // A resumed copy checks the mapping on each write instead.
        if (existing.shards().isEmpty() || !inspectedSource.isSourceOf(existing)) {
            preflight.checkMapping(psyncSupport);
            preflight.checkSelection();
        }
        TargetPreparation preparation = new TargetPreparation(parts, events, source, inspectedSource, isTargetClosed);
        CopyRecord storedRecord = preparation.prepare(existing);
        try {
            preflight.checkOtherCopies(); // a copy in the other direction may have begun at the same time
        } catch (SyncException | OperatorNeededException e) {
            preparation.undo(storedRecord);
            throw e;
        }
        preparation.removeCutOverMarks();
        return storedRecord;
    }

    /**
     * Returns the stored slot assignment if it matches this member's options. Otherwise prepares the target as a single process would, and
     * stores a new one.
     */
    private SlotAssignment getOrCreateAssignment() throws RetryLaterException, InterruptedException {
        // Act as a single process for now, so that the lease covers all slots.
        CopyParts parts = newParts(options.with(next -> {
            next.assigningMember = next.member;
            next.member = Member.ONLY;
        }));
        SlotAssignment existing = findMatchingAssignment(parts);
        if (existing != null) {
            return existing;
        }
        try (LeaseKeeper leaseKeeper = LeaseKeeper.start(parts.targetAccess(), parts.lease(), parts.options())) {
            // Check again under the lease: another member may just have stored one.
            existing = findMatchingAssignment(parts);
            if (existing != null) {
                return existing;
            }
            // Ends any earlier assignment. Throws if one of its members is still running.
            leaseKeeper.endAssignment();
            prepare(parts, leaseKeeper.storedRecord());
            return new SlotAssigner(source, parts.targetAccess(), parts.lease(), parts.options())
                    .assign(options.member);
        }
    }

    private @Nullable SlotAssignment findMatchingAssignment(CopyParts parts)
            throws RetryLaterException, InterruptedException {
        try (TargetNode metadataNode = parts.targetAccess().connectToRecords()) {
            ServerConnection node = metadataNode.connection();
            SlotAssignment assignment = SlotAssignment.read(node, parts.metadataKeys());
            boolean matches = assignment != null
                    && !assignment.isEnded()
                    && assignment.describeMismatch(options.member, options) == null
                    && inspectedSource.isSourceOf(TargetStore.readCopyRecord(node, parts.metadataKeys()));
            return matches ? assignment : null;
        }
    }
}
