package dev.lockstep.drill.internal.copy;

import dev.lockstep.sync.SyncProgress;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The progress that a copier reports, for all shards of the source together.
 *
 * @param phase of the shard that is furthest behind
 * @param part how much of the snapshots has been copied, from 0 to 1; -1 if their sizes are not known
 * @param keys how many keys of the snapshots have been copied
 * @param lagBytes how much of the source's stream the target does not hold
 * @param lagMillis how long the oldest of those bytes has waited
 * @param inStep whether the target follows, and nothing waits
 * @param shards how many shards it follows
 * @param trouble what blocks the copy; empty if nothing does
 */
record CopierState(
        SyncProgress.Phase phase,
        double part,
        long keys,
        long lagBytes,
        long lagMillis,
        boolean inStep,
        int shards,
        String trouble) {

    private static final String MARK = "copy\t";
    private static final int WORDS = 9;

    static final CopierState NONE = new CopierState(SyncProgress.Phase.CONNECTING, -1, 0, 0, 0, false, 0, "");

    static CopierState of(SyncProgress now) {
        List<SyncProgress.Lane> lanes = now.lanes();
        boolean sized = lanes.stream().allMatch(lane -> lane.snapshotTotal() > 0);
        double total =
                lanes.stream().mapToLong(SyncProgress.Lane::snapshotTotal).sum();
        return new CopierState(
                lanes.stream()
                        .map(SyncProgress.Lane::phase)
                        .min(Comparator.naturalOrder())
                        .orElse(SyncProgress.Phase.CONNECTING),
                sized
                        ? lanes.stream()
                                        .mapToLong(SyncProgress.Lane::snapshotBytes)
                                        .sum()
                                / total
                        : -1,
                lanes.stream().mapToLong(SyncProgress.Lane::keys).sum(),
                lanes.stream().mapToLong(SyncProgress.Lane::lagBytes).sum(),
                lanes.stream().mapToLong(SyncProgress.Lane::lagMillis).max().orElse(0),
                now.isInStep(),
                lanes.size(),
                lanes.stream()
                        .map(SyncProgress.Lane::trouble)
                        .filter(trouble -> !trouble.isEmpty())
                        .distinct()
                        .collect(Collectors.joining("; ")));
    }

    /** The state of this member and another one together. */
    CopierState and(CopierState other) {
        return new CopierState(
                phase.compareTo(other.phase) < 0 ? phase : other.phase,
                Math.min(part, other.part),
                keys + other.keys,
                lagBytes + other.lagBytes,
                Math.max(lagMillis, other.lagMillis),
                inStep && other.inStep,
                shards + other.shards,
                trouble.isEmpty() ? other.trouble : trouble);
    }

    boolean isLive() {
        return phase == SyncProgress.Phase.LIVE;
    }

    /** The line that a copier prints to report this state. */
    String line() {
        return MARK + phase + "\t" + part + "\t" + keys + "\t" + lagBytes + "\t" + lagMillis + "\t" + inStep + "\t"
                + shards + "\t" + trouble.replaceAll("\\s+", " ");
    }

    /** Reads a {@link #line}; null if it is something else. */
    static @Nullable CopierState parse(String line) {
        String[] words = line.split("\t", -1);
        if (!line.startsWith(MARK) || words.length != WORDS) {
            return null;
        }
        return new CopierState(
                SyncProgress.Phase.valueOf(words[1]),
                Double.parseDouble(words[2]),
                Long.parseLong(words[3]),
                Long.parseLong(words[4]),
                Long.parseLong(words[5]),
                Boolean.parseBoolean(words[6]),
                Integer.parseInt(words[7]),
                words[8]);
    }
}
