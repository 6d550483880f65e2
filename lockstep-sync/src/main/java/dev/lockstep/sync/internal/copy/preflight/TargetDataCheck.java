package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.failure.ErrorReplyException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.WriteBlock;
import dev.lockstep.sync.internal.transfer.state.CopyRecord;
import dev.lockstep.sync.internal.transfer.state.SourceLossGuard;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import java.util.List;

/** Predicts, for a dry run, whether a copy would stop to protect the target's data: as a new copy, or because its source has lost writes. */
final class TargetDataCheck {

    private TargetDataCheck() {}

    /** @param stored the target's record of this copy, from whichever source */
    static List<Finding> run(ServerAccess source, InspectedDeployment sourceSide, CopyParts parts, CopyRecord stored)
            throws RetryLaterException, InterruptedException {
        try (TargetNodes primaries = parts.targetAccess().connectWithoutLease()) {
            SourceLossGuard guard = parts.newLossGuard(new TargetStore(primaries), SourceLossGuard.ALL_SHARDS);
            boolean isOtherSource = stored.isStarted() && !sourceSide.isSourceOf(stored);
            if (!stored.isStarted() || (isOtherSource && !guard.checkOtherSource(sourceSide.configuredAddress()))) {
                boolean isClosed = WriteBlock.isBlocked(parts.targetAccess().servers());
                new OverwriteCheck(source, primaries, parts).requireConsent(isOtherSource, isClosed);
                return List.of();
            }
            String refusal = parts.newForeignWrites(primaries).findRefusal(guard);
            if (refusal != null) {
                return List.of(new Finding(Weight.FAILS, refusal, ""));
            }
            for (Shard shard : source.shardsWithSlots()) {
                try (ServerConnection primary = source.probePrimary(shard)) {
                    String loss =
                            parts.newLossDetector(primaries, guard).findLoss(primary, SlotRange.toSet(shard.slots()));
                    if (loss != null) {
                        return List.of(new Finding(Weight.FAILS, loss, ""));
                    }
                }
            }
            return List.of();
        } catch (ErrorReplyException e) {
            return List.of(new Finding(Weight.FAILS, "Cannot check the target's data: " + e.getMessage(), ""));
        } catch (SyncException | OperatorNeededException e) {
            return List.of(new Finding(Weight.FAILS, String.valueOf(e.getMessage()), ""));
        }
    }
}
