package dev.lockstep.sync.internal.copy.psync;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;

/**
 * Blocks the initial full copies of all source shards until each shard has a snapshot that has passed its checks, or needs none. Then it
 * stays open. Thread-safe.
 *
 * <p>A shard that resumes its replication stream never waits here, and a shard that joins later is not waited for.
 */
final class SnapshotCheckBarrier {

    /**
     * A shard that the barrier waits for.
     *
     * @param passes whether the shard is ready now
     * @param isFinal whether the shard stays ready once {@code passes} has been true; otherwise it is tested at every poll
     */
    private record PendingShard(String shard, BooleanSupplier passes, boolean isFinal) {}

    private final Map<Integer, PendingShard> pendingByNumber = new TreeMap<>();

    synchronized void expect(int shardNumber, String shard) {
        pendingByNumber.put(shardNumber, new PendingShard(shard, () -> false, false));
    }

    /** @param isCurrent false once another snapshot has replaced the one that was checked */
    void onSnapshotChecked(int shardNumber, BooleanSupplier isCurrent) {
        setCondition(shardNumber, isCurrent, false);
    }

    /** @param continues true once the source has agreed to continue the stream; until then it may demand a full copy */
    void onStreamResumed(int shardNumber, BooleanSupplier continues) {
        setCondition(shardNumber, continues, true);
    }

    private synchronized void setCondition(int shardNumber, BooleanSupplier passes, boolean isFinal) {
        pendingByNumber.computeIfPresent(
                shardNumber, (same, before) -> new PendingShard(before.shard(), passes, isFinal));
    }

    /** The shard has left the source. */
    synchronized void removeShard(int shardNumber) {
        pendingByNumber.remove(shardNumber);
    }

    /** Asks the shards, and returns the names of those that have not passed. If there is none, the barrier is open. */
    synchronized List<String> pollPendingShards() {
        pendingByNumber
                .values()
                .removeIf(each -> each.isFinal() && each.passes().getAsBoolean());
        List<String> missing = pendingByNumber.values().stream()
                .filter(each -> !each.passes().getAsBoolean())
                .map(PendingShard::shard)
                .toList();
        if (missing.isEmpty()) {
            pendingByNumber.clear();
        }
        return missing;
    }
}
