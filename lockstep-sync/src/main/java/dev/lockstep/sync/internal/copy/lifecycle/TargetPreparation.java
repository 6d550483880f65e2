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
 * Prepares a target at the start of a copy. This class reads the record of any earlier copy, decides whether the copy can resume,
 * and applies the {@code --existing} policy. It refuses a target with a cut-over mark, which says that the application now owns the data.
 * Confined to one thread.
 *
 * <p>The caller holds the lease. Several copies can share a target if each is <em>named</em> ({@code --copy-name}); the target's
 * <em>registry</em> lists them. The <em>selection</em> is the set of databases and key patterns to copy.
 */
final class TargetPreparation {
    /* A copy counts as new until the target has a record of it. So if a process is killed while it flushes the target, the next one
     * flushes it again, when there is nothing to lose. A copy that resumes keeps its data.
     *
     * The flush reaches the replicas before the record is written. Otherwise a failover could bring back keys that nothing would
     * remove. */

    private static final Logger LOG = LoggerFactory.getLogger(TargetPreparation.class);

    private final CopyParts parts;
    private final CopyOptions options;
    private final CopyEvents events;
    private final ServerAccess sourceAccess;
    private final InspectedDeployment source;
    private final boolean wasClosed;

    /** @param wasClosed whether this start has reopened the target */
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
                parts.newForeignWrites(primaries).check(lossGuard(store));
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
        boolean ownsKeys = new OverwriteCheck(sourceAccess, primaries, parts).requireConsent(isOtherSource, wasClosed);
        register(store);
        if (options.existing == Existing.REPLACE) {
            long keyCount = existing.roughCount();
            if (keyCount > 0) {
                events.notifyListener(listener -> listener.replaces(keyCount));
            }
        } else if (options.existing == Existing.WIPE) {
            existing.warnOfWipe();
            // The flush is deferred until the copy's first write, so that a copy that fails its checks leaves the
            // data intact.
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
        if (ownsKeys) {
            store.markStarted(); // a restart would not find the cut-over mark any more
        }
        return CopyRecord.EMPTY;
    }

    private void register(TargetStore store) throws RetryLaterException, InterruptedException {
        parts.lease().registry().register(store.connection());
    }

    /**
     * Removes the cut-over marks that the user has overridden with {@code --overwrite-cut-over}, so that a restart does not need that
     * option again.
     */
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

    /**
     * Reverts {@code prepare} after a later check has failed, by deleting the records of a new copy. A copy that had begun earlier keeps
     * its records, so that it can resume.
     */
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
