package dev.lockstep.sync.internal.copy.lifecycle;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.Preflight;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copy.copier.CopyEvents;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.preflight.InspectedDeployment;
import dev.lockstep.sync.internal.copy.preflight.OverwriteCheck;
import dev.lockstep.sync.internal.copy.preflight.SelectionCheck;
import dev.lockstep.sync.internal.transfer.apply.ExistingKeys;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.CopyRecord;
import dev.lockstep.sync.internal.transfer.state.CutOverMark;
import dev.lockstep.sync.internal.transfer.state.SourceLossGuard;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prepares a target at the start of a copy. From the record of any earlier copy, it decides whether the copy resumes. For a new copy it
 * applies the {@code --existing} policy. It refuses a target with a cut-over mark, which says that the application now owns the data. The
 * caller holds the lease. Confined to one thread.
 *
 * <p>Copies can share a target if each is named ({@code --copy-name}) and registers there. A selection says which keys a copy takes.
 */
final class TargetPreparation {
    /* With --existing wipe, a copy counts as new until it stores its first record after the flush. So a process that is killed during
     * the flush is followed by another flush, and a copy that resumes keeps its data.
     *
     * The flush reaches the replicas before that record is written. Otherwise a failover could bring back keys that nothing would
     * remove. */

    private static final Logger LOG = LoggerFactory.getLogger(TargetPreparation.class);

    private final CopyParts parts;
    private final CopyOptions options;
    private final CopyEvents events;
    private final ServerAccess sourceAccess;
    private final InspectedDeployment source;
    private final boolean wasClosed;

    /** @param wasClosed whether an earlier cut-over had blocked writes to the target, until this start lifted the block */
    TargetPreparation(
            CopyParts parts,
            CopyEvents events,
            ServerAccess sourceAccess,
            InspectedDeployment source,
            boolean wasClosed) {
        this.wasClosed = wasClosed;
        this.sourceAccess = sourceAccess;
        this.parts = parts;
        this.options = parts.options();
        this.events = events;
        this.source = source;
    }

    /**
     * @param stored the target's record when the lease was taken
     * @return the record from which the copy resumes
     * @throws SyncException if the copy must not begin
     */
    CopyRecord prepare(CopyRecord stored) throws InterruptedException {
        boolean isOtherSource = stored.isStarted() && !source.isSourceOf(stored);
        boolean resumes = stored.isStarted() && !isOtherSource;
        if (stored.isStarted() && stored.source() == null && !stored.hasAnyReplicationId(source.replicationIds())) {
            LOG.info("The checkpoint on the target does not identify its source. Assuming that it belongs to the"
                    + " configured source, and continuing");
        }
        if (resumes) {
            checkSelection(stored.selection());
        }
        try (TargetNodes primaries = parts.targetAccess().connect()) {
            TargetStore store = new TargetStore(primaries);
            if (resumes) {
                parts.newForeignWrites(primaries).check(lossGuard(store)); // throws if another client has written
                if (isUpToDate(stored)) {
                    return stored;
                }
            }
            // Check again under the lease: its previous holder may just have cut over.
            String cutOverError = CutOverMark.rejectionReason(CutOverMark.read(store.connection()), options);
            if (cutOverError != null) {
                throw new SyncException(cutOverError);
            }
            if (resumes) {
                return resume(primaries, store, stored);
            }
            // Another deployment at the former source's address counts as that source, rebuilt.
            boolean isRebuiltSource = isOtherSource && lossGuard(store).checkOtherSource(source.configuredAddress());
            return isRebuiltSource
                    ? restartAllShards(primaries, store, stored)
                    : startNewCopy(primaries, store, stored, isOtherSource);
        } catch (RetryLaterException e) {
            throw preparationFailed(e);
        }
    }

    private SourceLossGuard lossGuard(TargetStore store) {
        return parts.newLossGuard(store, SourceLossGuard.ALL_SHARDS);
    }

    /** Whether the target needs no update. A named copy always does, since it must register. */
    private boolean isUpToDate(CopyRecord stored) {
        return source.identity().equals(stored.source())
                && !excludesMore(stored)
                && !parts.metadataKeys().isNamed();
    }

    private CopyRecord resume(TargetNodes primaries, TargetStore store, CopyRecord stored)
            throws RetryLaterException, InterruptedException {
        restoreExpiryOfExcludedKeys(primaries, stored);
        register(store);
        store.write(parts.selection(), source.identity());
        return stored;
    }

    /** For a new deployment at the original source's URI. Without its progress, each shard is checked for data loss and copied again. */
    private CopyRecord restartAllShards(TargetNodes primaries, TargetStore store, CopyRecord stored)
            throws RetryLaterException, InterruptedException {
        checkSelection(stored.selection());
        restoreExpiryOfExcludedKeys(primaries, stored);
        register(store);
        store.deleteAllShardRecords();
        store.write(parts.selection(), source.identity());
        return store.readCopyRecord();
    }

    private CopyRecord startNewCopy(TargetNodes primaries, TargetStore store, CopyRecord stored, boolean isOtherSource)
            throws RetryLaterException, InterruptedException {
        ExistingKeys existing = new ExistingKeys(primaries, parts.targetAccess(), parts.lease(), parts.warnings());
        boolean mayReplaceKeys =
                new OverwriteCheck(sourceAccess, primaries, parts).requireConsent(isOtherSource, wasClosed);
        register(store);
        if (options.existing == Existing.REPLACE) {
            long keyCount = existing.roughCount();
            if (keyCount > 0) {
                events.notifyListener(listener -> listener.replaces(keyCount));
            }
        } else if (options.existing == Existing.WIPE) {
            existing.warnOfWipe();
            // The flush waits for the copy's first write, so that a copy that fails its checks leaves the data intact.
            parts.pendingWipe().request(this::wipe);
        }
        if (isOtherSource) {
            LOG.warn(
                    "The target holds a copy of another source ({}); replacing it with a copy of {}",
                    stored.source(),
                    source.identity());
        }
        if (isOtherSource || options.existing != Existing.FAIL) {
            store.deleteCopyRecords(); // also what the guard against lost writes knows of an earlier copy
        }
        store.write(parts.selection(), source.identity());
        if (mayReplaceKeys) {
            store.markStarted(); // keeps the consent for a restart, which would not find the cut-over mark
        }
        return CopyRecord.EMPTY;
    }

    private void register(TargetStore store) throws RetryLaterException, InterruptedException {
        parts.lease().registry().register(store.connection());
    }

    /** Removes the cut-over marks that {@code --overwrite-cut-over} has overridden, so that a restart does not need that option again. */
    void removeCutOverMarks() throws InterruptedException {
        boolean isOptionGiven = !options.overwritesCutOverUpTo.equals(Instant.EPOCH);
        if (!isOptionGiven) {
            return;
        }
        try (TargetNodes primaries = parts.targetAccess().connect()) {
            for (CutOverMark mark : CutOverMark.read(primaries.recordsConnection())) {
                if (mark.conflictsWith(options)) {
                    LOG.warn(
                            "Overwriting target keys that the application may have used since the cut-over at {}",
                            mark.time());
                    primaries.recordsConnection().call(mark.deleteCommand());
                    primaries.recordsConnection().call("DEL", new MetadataKeys(mark.copyName()).promotionKey());
                }
            }
        } catch (RetryLaterException e) {
            throw preparationFailed(e);
        }
    }

    static SyncException preparationFailed(RetryLaterException cause) {
        return new SyncException("Cannot prepare the target: " + cause.getMessage() + ". Restart sync", cause);
    }

    private void wipe(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        new ExistingKeys(primaries, parts.targetAccess(), parts.lease(), parts.warnings()).wipe();
        // the flush has deleted this record too
        new TargetStore(primaries).write(parts.selection(), source.identity());
    }

    /** Reverts {@link #prepare} after a later check has failed. Only a new copy loses its records; an earlier one can still resume. */
    void undo(CopyRecord before) throws InterruptedException {
        if (!before.isStarted()) {
            try (TargetNodes primaries = parts.targetAccess().connect()) {
                new TargetStore(primaries).deleteCopyRecords();
                parts.lease().registry().unregister(primaries.recordsConnection());
            } catch (RetryLaterException e) {
                LOG.warn("Cannot remove the sync metadata from the target after the failed start: {}", e.getMessage());
            }
        }
    }

    /** Whether the selection has changed. Once {@link #checkSelection} has passed, that can only mean more exclusions. */
    private boolean excludesMore(CopyRecord stored) {
        return !CopyRecord.parseSelection(stored.selection())
                .toString()
                .equals(parts.selection().toString());
    }

    /** Newly excluded keys stay in the target. This restores their original expiry times, which the copy may have extended. */
    private void restoreExpiryOfExcludedKeys(TargetNodes primaries, CopyRecord stored)
            throws RetryLaterException, InterruptedException {
        if (excludesMore(stored)) {
            ExcludedKeys.restoreExpiryTimes(
                    primaries, CopyRecord.parseSelection(stored.selection()), parts.selection(), parts.warnings());
        }
    }

    /** @throws SyncException unless the selection is the recorded one, or only excludes more */
    private void checkSelection(@Nullable String recorded) {
        Preflight.Finding mismatch = SelectionCheck.findConflict(recorded, parts.selection());
        if (mismatch != null) {
            throw new SyncException(mismatch.toString());
        }
    }
}
