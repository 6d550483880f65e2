package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.Existing;
import dev.lockstep.sync.Preflight;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copier.CopyEvents;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.CopyOptions;
import dev.lockstep.sync.internal.sink.CopyRecord;
import dev.lockstep.sync.internal.sink.CopyRegister;
import dev.lockstep.sync.internal.sink.CutOverMark;
import dev.lockstep.sync.internal.sink.ExistingKeys;
import dev.lockstep.sync.internal.sink.LossGuard;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.sink.TargetStore;
import dev.lockstep.sync.internal.preflight.KnownDeployment;
import dev.lockstep.sync.internal.preflight.SelectionCheck;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Prepares a target for a copy, and protects the data that it already has. Confined to one thread. */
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
    private final KnownDeployment source;

    TargetPreparation(CopyContext context, CopyEvents events, KnownDeployment source) {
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
        boolean isOtherSource = stored.isBegun() && !source.isSourceOf(stored);
        if (stored.isBegun() && stored.source() == null && !stored.continues(source.histories())) {
            LOG.info("The target does not say where its copy comes from; this source is taken for the same one");
        }
        if (stored.isBegun() && !isOtherSource) {
            checkSelection(stored.selection());
            if (source.identity().equals(stored.source())
                    && !excludesMore(stored)
                    && !context.own().isNamed()) {
                return stored;
            }
        }
        try (TargetNodes primaries = context.connect()) {
            TargetStore store = new TargetStore(primaries);
            // Again, with the lease: its last holder may just have cut over.
            String handedOver = CutOverMark.objection(CutOverMark.read(store.records()), options);
            if (handedOver != null) {
                throw new SyncException(handedOver);
            }
            CopyRegister register = context.ownership().register();
            if (stored.isBegun() && !isOtherSource) {
                releaseExcluded(primaries, stored);
                register.join(store.records());
                store.write(context.selection(), source.identity());
                return stored;
            }
            if (isOtherSource
                    && new LossGuard(context, store, LossGuard.ALL_SHARDS).checkOtherSource(source.asTyped())) {
                checkSelection(stored.selection());
                releaseExcluded(primaries, stored);
                register.join(store.records());
                store.forgetAll();
                store.write(context.selection(), source.identity());
                return store.storedRecord();
            }
            ExistingKeys existing = new ExistingKeys(primaries, context);
            if (options.existing == Existing.FAIL) {
                existing.requireNone(isOtherSource ? "a copy from another source has" : "no copy has", "");
            }
            register.join(store.records());
            if (options.existing == Existing.REPLACE) {
                long keys = existing.roughCount();
                if (keys > 0) {
                    events.send(listener -> listener.replaces(keys));
                }
            } else if (options.existing == Existing.WIPE) {
                existing.warnOfWipe();
                context.wipe().request(this::wipe);
            }
            if (isOtherSource) {
                LOG.warn(
                        "The target holds a copy of another source ({}); now it gets one of {}",
                        stored.source(),
                        source.identity());
                store.forgetCopy();
            }
            store.write(context.selection(), source.identity());
            return CopyRecord.NOTHING;
        } catch (RetryLaterException e) {
            throw notPrepared(e);
        }
    }

    /** Removes the marks of the cut-overs that the user has chosen to overwrite, so that a restart needs no such choice. */
    void removeMarks() throws InterruptedException {
        if (options.overwritesCutOver.equals(Instant.EPOCH)) {
            return;
        }
        try (TargetNodes primaries = context.connect()) {
            for (CutOverMark mark : CutOverMark.read(primaries.records())) {
                if (mark.concerns(options)) {
                    LOG.warn("This copy overwrites the keys that the cut-over of {} handed over", mark.time());
                    primaries.records().ask(mark.removing());
                }
            }
        } catch (RetryLaterException e) {
            throw notPrepared(e);
        }
    }

    static SyncException notPrepared(RetryLaterException why) {
        return new SyncException("The target could not be prepared: " + why.getMessage() + ". Start again", why);
    }

    private void wipe(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        new ExistingKeys(primaries, context).wipe();
        new TargetStore(primaries).write(context.selection(), source.identity()); // a flush removes these too
    }

    /** Deletes the records of a new copy that does not begin. A copy that had begun earlier keeps them, to resume later. */
    void undo(CopyRecord before) throws InterruptedException {
        if (!before.isBegun()) {
            try (TargetNodes primaries = context.connect()) {
                new TargetStore(primaries).forgetCopy();
                context.ownership().register().leave(primaries.records());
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

    private void releaseExcluded(TargetNodes primaries, CopyRecord stored)
            throws RetryLaterException, InterruptedException {
        if (excludesMore(stored)) {
            ExcludedKeys.release(primaries, CopyRecord.parseSelection(stored.selection()), context);
        }
    }

    /** @throws SyncException unless the selection is the recorded one, or only excludes more */
    private void checkSelection(@Nullable String recorded) {
        Preflight.Finding objection = SelectionCheck.objection(recorded, context.selection());
        if (objection != null) {
            throw new SyncException(objection.toString());
        }
    }
}
