package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.ErrorReplyException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.copier.LossDetector;
import dev.lockstep.sync.internal.transfer.apply.ExistingKeys;
import dev.lockstep.sync.internal.transfer.apply.FunctionLibraries;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.Canaries;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.CutOverMark;
import dev.lockstep.sync.internal.transfer.state.SourceLossGuard;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.internal.transfer.target.TargetSweep;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Keeps a new copy from deleting or overwriting data in its target without the user's consent. It only reads. Confined to one thread.
 *
 * <p>The user consents with {@code --existing replace} or {@code wipe}, or with {@code --overwrite-cut-over}. Even then the copy is refused
 * if the target may hold the last copy of some data. That is most likely on the <em>way back</em>: when a copy has been cut over from A to
 * B, which leaves a mark in B, and the new copy goes from B to A.
 */
public final class OverwriteCheck {

    private final ServerAccess source;
    private final TargetNodes target;
    private final CopyParts parts;
    private final CopyOptions options;

    public OverwriteCheck(ServerAccess source, TargetNodes target, CopyParts parts) {
        this.source = source;
        this.target = target;
        this.parts = parts;
        this.options = parts.options();
    }

    /**
     * Checks that the copy may begin.
     *
     * @param isOtherSource whether the target has the record of a copy from another source
     * @param wasClosed whether the target was closed by a cut-over when this copy started
     * @return true if the copy may replace the target's keys although {@code --existing} is fail, because a copy has written them
     * @throws SyncException if the copy must not begin
     */
    public boolean requireConsent(boolean isOtherSource, boolean wasClosed)
            throws RetryLaterException, InterruptedException {
        if (options.existing != Existing.FAIL) {
            checkWayBack(wasClosed);
            requireSourceKeys();
            return false;
        }
        if (overwritesCutOver()) {
            requireSourceKeys();
            return true;
        }
        if (!isOtherSource && isOwnCopyWithoutRecords()) {
            return true;
        }
        ExistingKeys.Operation operation =
                isOtherSource ? ExistingKeys.Operation.COPY_OVER_OTHER_SOURCE : ExistingKeys.Operation.FIRST_COPY;
        new ExistingKeys(target, parts.targetAccess(), parts.lease(), parts.warnings()).requireNone(operation);
        if (!options.selection.sharesTarget()) {
            requireNoOtherLibraries();
        }
        return false;
    }

    /** Consent to replace the target's keys assumes that the source still has its own. */
    private void requireSourceKeys() throws RetryLaterException, InterruptedException {
        if (!options.failsOnEmpty) {
            return;
        }
        for (NodeAddress primary : source.primaries()) {
            try (ServerConnection probe = source.probe(primary)) {
                if (!probe.keyspace().isEmpty()) {
                    return;
                }
            }
        }
        if (targetHasKeys()) {
            throw new SyncException(
                    "The source is empty, but the target is not, and may hold the last copy of the data."
                            + " Nothing was changed. Check that --from and --to are not swapped. To empty the target, add"
                            + " --no-fail-on-empty");
        }
    }

    /** Whether {@code --overwrite-cut-over} names a cut-over that has handed over all the selected keys. */
    private boolean overwritesCutOver() throws RetryLaterException, InterruptedException {
        return CutOverMark.read(target.recordsConnection()).stream()
                .anyMatch(mark -> !mark.time().isAfter(options.overwritesCutOverUpTo)
                        && (mark.selection().isAll() || options.selection.onlyExcludesMoreThan(mark.selection())));
    }

    /**
     * Whether this copy has run before, as its pin file shows, and has only lost its records, as when one server of a cluster restarts
     * empty. A copy that has ended would have removed its canaries too.
     */
    private boolean isOwnCopyWithoutRecords() throws RetryLaterException, InterruptedException {
        return parts.lease().pin().exists() && Canaries.existAny(target);
    }

    private void requireNoOtherLibraries() throws RetryLaterException, InterruptedException {
        Map<String, byte[]> atTarget = FunctionLibraries.read(target.recordsConnection());
        if (atTarget.isEmpty()) {
            return;
        }
        try (ServerConnection probe = source.probe(source.primaries().getFirst())) {
            Map<String, byte[]> atSource = FunctionLibraries.read(probe);
            for (Map.Entry<String, byte[]> library : atTarget.entrySet()) {
                if (!Arrays.equals(library.getValue(), atSource.get(library.getKey()))) {
                    throw new SyncException("The target has the function library '" + library.getKey()
                            + "', which sync would delete or replace. Nothing was changed. To make the target's"
                            + " libraries equal to the source's, use --existing replace");
                }
            }
        }
    }

    /** On the way back, refuses to delete what the source never had or has lost, and what the target has been given since. */
    private void checkWayBack(boolean wasClosed) throws RetryLaterException, InterruptedException {
        List<CutOverMark> marks;
        boolean wasPromoted;
        try (ServerConnection probe = source.probe(source.primaries().getFirst())) {
            marks = CutOverMark.read(probe);
            wasPromoted = !probe.call("HGETALL", MetadataKeys.UNNAMED.promotionKey())
                    .elements()
                    .isEmpty();
        } catch (ErrorReplyException e) {
            return; // the check for replication loops has reported the missing permission
        }
        CutOverMark latest =
                marks.stream().max(Comparator.comparing(CutOverMark::time)).orElse(null);
        if (latest == null && wasClosed && targetHasKeys()) {
            throw new SyncException(
                    "A cut-over has closed the target, but the source has no mark of one. It may be another"
                            + " deployment, or have lost its data, and the target may hold the last copy. Nothing was changed. To"
                            + " overwrite the target anyway, first run lockstep reopen for it");
        }
        if (latest == null || !latest.time().isAfter(options.overwritesCutOverUpTo)) {
            return; // this is no way back, or the user has overridden these checks
        }
        requireNoLossSince(latest);
        if (!latest.selection().isAll()) {
            requireInverseSelection(marks, latest);
        } else if (!wasClosed && !wasPromoted && namesTarget(latest.source()) && targetHasKeys()) {
            // A promotion is exempt, since it could not close a source that was gone.
            throw new SyncException("The target has been open to writes since it was cut over to the source at "
                    + latest.time()
                    + ", so it may have newer data than the source. Nothing was changed. If no application"
                    + " uses the target, add --overwrite-cut-over " + latest.time());
        }
    }

    /** Refuses a source shard that has restarted since the cut-over and lacks most of its keys, while another still has the mark. */
    private void requireNoLossSince(CutOverMark mark) throws RetryLaterException, InterruptedException {
        Instant now = Instant.ofEpochMilli(parts.clocks().nowMillis());
        long ageSeconds = Duration.between(mark.time(), now).toSeconds();
        SourceLossGuard guard = parts.newLossGuard(new TargetStore(target), SourceLossGuard.ALL_SHARDS);
        LossDetector detector = parts.newLossDetector(target, guard);
        for (Shard shard : source.shardsWithSlots()) {
            try (ServerConnection primary = source.probePrimary(shard)) {
                // Both times are in whole seconds.
                boolean hasRestarted = primary.facts().number("uptime_in_seconds") <= ageSeconds + 1;
                String missing =
                        hasRestarted ? detector.findMostKeysMissing(primary, SlotRange.toSet(shard.slots())) : null;
                if (missing != null) {
                    throw new SyncException(
                            "The source " + primary + " has restarted since the cut-over, and " + missing
                                    + ". The target may hold their last copy. Nothing was changed. To delete them, add"
                                    + " --overwrite-cut-over " + mark.time());
                }
            }
        }
    }

    private boolean targetHasKeys() throws RetryLaterException, InterruptedException {
        return new TargetSweep(target, SlotSets.all(), options.selection).hasKeys();
    }

    private boolean namesTarget(String uri) {
        return parts.targetAccess().servers().deployment().seeds().stream()
                .anyMatch(seed -> Pattern.compile("[/@,]" + Pattern.quote(seed.toString()) + "\\b")
                        .matcher(uri)
                        .find());
    }

    /** After a cut-over of only some keys, or of renamed ones: refuses to delete a target key that does not come back. */
    private void requireInverseSelection(List<CutOverMark> marks, CutOverMark latest)
            throws RetryLaterException, InterruptedException {
        boolean flushes =
                options.existing == Existing.WIPE && !parts.metadataKeys().isNamed();
        TargetKeyScan.PageHandler requireAllComeBack = (primary, database, keys) -> {
            for (byte[] name : keys) {
                DatabaseKey key = DatabaseKey.of(database, name);
                if (marks.stream().noneMatch(mark -> comesBack(key, mark.selection()))) {
                    throw new SyncException("The source was copied from " + latest.source()
                            + " with the selection '" + latest.selection() + "', so syncing would delete"
                            + " target keys that the source never had under that name, such as the " + key
                            + ". Nothing was changed. To copy back, use --existing replace, select only the"
                            + " copied keys, and reverse any mapping. To delete those keys anyway, add"
                            + " --overwrite-cut-over " + latest.time());
                }
            }
        };
        KeySelection replaced = flushes ? KeySelection.ALL : options.selection;
        TargetKeyScan.of(target, SlotSets.all(), replaced, requireAllComeBack).run();
    }

    /** Whether the earlier copy has taken this key of the target to the source, and the new copy returns it under the same name. */
    private boolean comesBack(DatabaseKey key, KeySelection outbound) {
        return outbound.selectsSourceKey(key)
                && outbound.mapping().findConflict(key.bytes()) == null
                && options.selection.selectsUserKey(key)
                && options.selection.toSourceKeys(key).contains(outbound.toTargetKey(key));
    }
}
