package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.internal.report.EnumIds;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.sync.SyncProgress;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;

/**
 * The progress that a copier reports, aggregated over the source's shards. {@link SyncProgress} has one {@code Lane} per shard.
 *
 * @param phase the phase of the shard that is furthest behind
 * @param part the fraction of the snapshots that has been copied, from 0 to 1; -1 if their sizes are not known
 * @param keys how many keys of the snapshots have been copied
 * @param lagBytes how much of the source's replication stream the target lacks
 * @param lagMillis how long the oldest of those bytes has waited
 * @param inStep whether the target is in sync, with nothing pending
 * @param shards how many shards the copier follows
 * @param problem the error that blocks the copy; empty if there is none
 */
record CopierState(
        SyncProgress.Phase phase,
        double part,
        long keys,
        long lagBytes,
        long lagMillis,
        boolean inStep,
        int shards,
        String problem)
        implements CopierProgram.Event {

    /** The state of a copier that is not running, or has not reported yet. */
    static final CopierState NONE = new CopierState(SyncProgress.Phase.CONNECTING, -1, 0, 0, 0, false, 0, "");

    static CopierState of(SyncProgress progress) {
        List<SyncProgress.Lane> lanes = progress.lanes();
        boolean sizesKnown = lanes.stream().allMatch(lane -> lane.snapshotTotal() > 0);
        double totalBytes =
                lanes.stream().mapToLong(SyncProgress.Lane::snapshotTotal).sum();
        long copiedBytes =
                lanes.stream().mapToLong(SyncProgress.Lane::snapshotBytes).sum();
        return new CopierState(
                lanes.stream()
                        .map(SyncProgress.Lane::phase)
                        .min(Comparator.naturalOrder())
                        .orElse(SyncProgress.Phase.CONNECTING),
                sizesKnown ? copiedBytes / totalBytes : -1,
                lanes.stream().mapToLong(SyncProgress.Lane::keys).sum(),
                lanes.stream().mapToLong(SyncProgress.Lane::lagBytes).sum(),
                lanes.stream().mapToLong(SyncProgress.Lane::lagMillis).max().orElse(0),
                progress.isInStep(),
                lanes.size(),
                lanes.stream()
                        .map(SyncProgress.Lane::problem)
                        .filter(problem -> !problem.isEmpty())
                        .map(CopierProgram::oneLine)
                        .distinct()
                        .collect(Collectors.joining("; ")));
    }

    /** Combines the states of two processes that share one copy. */
    CopierState merge(CopierState other) {
        return new CopierState(
                phase.compareTo(other.phase) < 0 ? phase : other.phase,
                Math.min(part, other.part),
                keys + other.keys,
                lagBytes + other.lagBytes,
                Math.max(lagMillis, other.lagMillis),
                inStep && other.inStep,
                shards + other.shards,
                problem.isEmpty() ? other.problem : problem);
    }

    /** Such as {@code live, lag 120 B}, followed by the problem if there is one. */
    String describe() {
        return EnumIds.of(phase) + ", lag " + Formats.number(lagBytes) + " B"
                + (problem.isEmpty() ? "" : ", blocked: " + problem);
    }

    boolean isLive() {
        return phase == SyncProgress.Phase.LIVE;
    }
}
