package dev.lockstep.sync.internal.psync;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;

/**
 * Holds back all full copies of a start until each shard has a snapshot that has passed its checks, or needs none. Then it stays open.
 * Thread-safe.
 *
 * <p>A shard that follows its stream never waits here, and a shard that joins later is not waited for.
 */
final class CheckBarrier {

    /** @param isFinal whether the shard has passed for good once {@code passes} was true */
    private record Awaited(String shard, BooleanSupplier passes, boolean isFinal) {}

    /** By the numbers of the shards. */
    private final Map<Integer, Awaited> awaited = new TreeMap<>();

    synchronized void expect(int number, String shard) {
        awaited.put(number, new Awaited(shard, () -> false, false));
    }

    /** @param isCurrent false once another snapshot has replaced the one that was checked */
    void checked(int number, BooleanSupplier isCurrent) {
        note(number, isCurrent, false);
    }

    /** @param continues true once the source has agreed to continue the stream; until then it may demand a full copy */
    void follows(int number, BooleanSupplier continues) {
        note(number, continues, true);
    }

    private synchronized void note(int number, BooleanSupplier passes, boolean isFinal) {
        awaited.computeIfPresent(number, (same, before) -> new Awaited(before.shard(), passes, isFinal));
    }

    /** The shard has left the source. */
    synchronized void leave(int number) {
        awaited.remove(number);
    }

    /** Asks the shards, and returns the names of those that have not passed. If there is none, the barrier is open. */
    synchronized List<String> poll() {
        awaited.values().removeIf(each -> each.isFinal() && each.passes().getAsBoolean());
        List<String> missing = awaited.values().stream()
                .filter(each -> !each.passes().getAsBoolean())
                .map(Awaited::shard)
                .toList();
        if (missing.isEmpty()) {
            awaited.clear();
        }
        return missing;
    }
}
