package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.copier.SourceCopier;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;

/** A running copy, as a cut-over observes and stops it. Thread-safe. */
public interface ControlledCopy {

    /** How often a waiting cut-over tells the user what it waits for. */
    Duration REPORT_INTERVAL = Duration.ofSeconds(5);

    ServerAccess source();

    CopyParts parts();

    TargetHandOver newHandOver();

    SourceCopier copier();

    /** The progress of each source shard, including problems such as an unreachable primary. */
    List<SyncProgress.Lane> progress();

    /** Waits without a time limit until the target has caught up, and says every few seconds what the copy is doing. */
    void awaitInSync(Consumer<String> progressLines) throws InterruptedException;

    void stopCopier();

    /** Called in a follower that has stopped copying. The leader will delete its lease, which must not count as a failure. */
    void expectLeaseRemoval();

    /** Runs a cut-over. If that fails, the copy goes on if it can. */
    CutOver runCutOver(CutOverTask task, TargetHandOver handOver) throws InterruptedException;

    /** @throws SyncException if the copy has ended */
    void throwIfFailed();
}
