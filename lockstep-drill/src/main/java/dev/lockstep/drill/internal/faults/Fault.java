package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.internal.faults.FaultTable.Trait;
import java.time.Duration;

/**
 * One fault of a drill's schedule.
 *
 * @param duration the time from its injection until it is healed
 * @param selector a random number that selects the shard, and the target within it
 * @param delay the delay of a slow link in each direction; zero for other faults
 */
public record Fault(FaultKind kind, Duration duration, int selector, Duration delay) {

    /** The index of the affected shard. */
    int shard(int shardCount) {
        return selector % shardCount;
    }

    /** The shard to which slots move. */
    int destinationShard(int shardCount) {
        return (shard(shardCount) + 1 + selector % (shardCount - 1)) % shardCount;
    }

    /** The index of the target among the candidates within the shard. */
    int targetIndex(int shardCount, int candidateCount) {
        return selector / shardCount % candidateCount;
    }

    FaultTable.Row definition() {
        return FaultTable.of(kind);
    }

    boolean has(Trait trait) {
        return definition().has(trait);
    }
}
