package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.Existing;
import dev.lockstep.sync.Preflight;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copier.CopyEvents;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.preflight.InspectedDeployment;
import dev.lockstep.sync.internal.preflight.SelectionCheck;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.CopyOptions;
import dev.lockstep.sync.internal.sink.CopyRecord;
import dev.lockstep.sync.internal.sink.CopyRegistry;
import dev.lockstep.sync.internal.sink.CutOverMark;
import dev.lockstep.sync.internal.sink.ExistingKeys;
import dev.lockstep.sync.internal.sink.SourceLossGuard;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.sink.TargetStore;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prepares a target at the start of a copy. This class reads the record of any earlier copy, decides whether the copy can resume,
 * and applies the {@code --existing} policy. It refuses a target with a cut-over mark, which says that the application now owns the data.
 * Confined to one thread.
 *
 * <p>The caller holds the <em>lease</em>: the exclusive right to write this copy's keys. Several copies can share a target if each is
 * <em>named</em> ({@code --copy-name}); the target's <em>registry</em> lists them. The <em>selection</em> is the set of databases and key
 * patterns to copy.
 */
final class TargetPreparation {
    /* A copy counts as new until the target has a record of it. So if a process is killed while it flushes the target, the next one
     * flushes it again, when there is nothing to lose. A copy that resumes keeps its data.
     *
     * The flush reaches the replicas before the record is written. Otherwise a failover could bring back keys that nothing would
     * remove. */

    private static final Logger LOG = LoggerFactory.getLogger(TargetPreparation.class);

    private final CopyContext context;
    private final CopyOptions options;
    private final CopyEvents events;
    private final InspectedDeployment source;

    TargetPreparation(CopyContext context, CopyEvents events, InspectedDeployment source) {
        this.context = context;
        this.options = context.options();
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
        if (stored.isStarted() && stored.source() == null && !stored.hasAnyReplicationId(source.replicationIds())) {
            LOG.info("The target does not say where its copy comes from; this source is taken for the same one");
        }
        // Case 1: the same copy resumes, and there is nothing to update or register.
        if (stored.isStarted() && !isOtherSource) {
            checkSelection(stored.selection());
            if (source.identity().equals(stored.source())
                    && !excludesMore(stored)
                    && !context.metadataKeys().isNamed()) {
                return stored;
            }
        }
        try (TargetNodes primaries = context.connect()) {
            TargetStore store = new TargetStore(primaries);
            // Check again under the lease: its previous holder may just have cut over.
            String cutOverError = CutOverMark.rejectionReason(CutOverMark.read(store.connection()), options);
            if (cutOverError != null) {
                throw new SyncException(cutOverError);
            }
            CopyRegistry registry = context.lease().registry();
            // Case 2: the same copy resumes, but must register or update its stored selection or source identity.
            if (stored.isStarted() && !isOtherSource) {
                restoreExpiryOfExcludedKeys(primaries, stored);
                registry.register(store.connection());
                store.write(context.selection(), source.identity());
                return stored;
            }
            // Case 3: another deployment now has the original source's URI (checkOtherSource returns true), as after a
            // cluster was rebuilt. Only the shards' progress is deleted, so each shard is checked for data loss and
            // copied again.
            if (isOtherSource
                    && new SourceLossGuard(context, store, SourceLossGuard.ALL_SHARDS)
                            .checkOtherSource(source.configuredAddress())) {
                checkSelection(stored.selection());
                restoreExpiryOfExcludedKeys(primaries, stored);
                registry.register(store.connection());
                store.deleteAllShardRecords();
                store.write(context.selection(), source.identity());
                return store.readCopyRecord();
            }
            // Case 4: a new copy. Apply --existing to the keys that the target has.
            ExistingKeys existing = new ExistingKeys(primaries, context);
            if (options.existing == Existing.FAIL) {
                // Throws if there are keys. The arguments are parts of the message: the subject of "brought them", and
                // extra advice.
                existing.requireNone(isOtherSource ? "a copy from another source has" : "no copy has", "");
            }
            registry.register(store.connection());
            if (options.existing == Existing.REPLACE) {
                long keyCount = existing.roughCount();
                if (keyCount > 0) {
                    events.notifyListener(listener -> listener.replaces(keyCount));
                }
            } else if (options.existing == Existing.WIPE) {
                existing.warnOfWipe();
                // The flush is deferred until the copy's first write, so that a copy that fails its checks leaves the
                // data intact.
                context.pendingWipe().request(this::wipe);
            }
            if (isOtherSource) {
                LOG.warn(
                        "The target holds a copy of another source ({}); now it gets one of {}",
                        stored.source(),
                        source.identity());
                store.deleteCopyRecords();
            }
            store.write(context.selection(), source.identity());
            return CopyRecord.EMPTY;
        } catch (RetryLaterException e) {
            throw preparationFailed(e);
        }
    }

    /**
     * Removes the cut-over marks that the user has overridden with {@code --overwrite-cut-over}, so that a restart does not need that
     * option again.
     */
    void removeCutOverMarks() throws InterruptedException {
        // EPOCH means that --overwrite-cut-over was not given.
        if (options.overwritesCutOverUpTo.equals(Instant.EPOCH)) {
            return;
        }
        try (TargetNodes primaries = context.connect()) {
            for (CutOverMark mark : CutOverMark.read(primaries.recordsConnection())) {
                if (mark.conflictsWith(options)) {
                    LOG.warn("This copy overwrites the keys that the cut-over of {} handed over", mark.time());
                    primaries.recordsConnection().call(mark.deleteCommand());
                }
            }
        } catch (RetryLaterException e) {
            throw preparationFailed(e);
        }
    }

    static SyncException preparationFailed(RetryLaterException cause) {
        return new SyncException("The target could not be prepared: " + cause.getMessage() + ". Start again", cause);
    }

    private void wipe(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        new ExistingKeys(primaries, context).wipe();
        // the flush has deleted this record too
        new TargetStore(primaries).write(context.selection(), source.identity());
    }

    /**
     * Reverts {@code prepare} after a later check has failed, by deleting the records of a new copy. A copy that had begun earlier keeps
     * its records, so that it can resume.
     */
    void undo(CopyRecord before) throws InterruptedException {
        if (!before.isStarted()) {
            try (TargetNodes primaries = context.connect()) {
                new TargetStore(primaries).deleteCopyRecords();
                context.lease().registry().unregister(primaries.recordsConnection());
            } catch (RetryLaterException e) {
                LOG.warn("The target still has records of a copy that did not begin: {}", e.getMessage());
            }
        }
    }

    /** Whether the selection has changed. Once {@link #checkSelection} has passed, that can only mean more exclusions. */
    private boolean excludesMore(CopyRecord stored) {
        return !CopyRecord.parseSelection(stored.selection())
                .toString()
                .equals(context.selection().toString());
    }

    /** Newly excluded keys stay in the target. This restores their original expiry times, which the copy may have extended. */
    private void restoreExpiryOfExcludedKeys(TargetNodes primaries, CopyRecord stored)
            throws RetryLaterException, InterruptedException {
        if (excludesMore(stored)) {
            ExcludedKeys.restoreExpiryTimes(primaries, CopyRecord.parseSelection(stored.selection()), context);
        }
    }

    /** @throws SyncException unless the selection is the recorded one, or only excludes more */
    private void checkSelection(@Nullable String recorded) {
        Preflight.Finding mismatch = SelectionCheck.findConflict(recorded, context.selection());
        if (mismatch != null) {
            throw new SyncException(mismatch.toString());
        }
    }
}
