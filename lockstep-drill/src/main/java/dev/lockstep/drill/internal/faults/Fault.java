package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.internal.faults.FaultTable.Trait;
import java.time.Duration;

/**
 * One fault of a schedule.
 *
 * @param lasting from its beginning until it is healed
 * @param pick which shard, and which of several possible targets in it
 * @param delay the delay of a slow link in each direction; zero for other faults
 */
public record Fault(FaultKind kind, Duration lasting, int pick, Duration delay) {

    /** The shard that the fault strikes. */
    int shard(int shards) {
        return pick % shards;
    }

    /** The shard to which slots move. */
    int destination(int shards) {
        return (shard(shards) + 1 + pick % (shards - 1)) % shards;
    }

    /** The index of the target among the candidates within the shard. */
    int choice(int shards, int targets) {
        return pick / shards % targets;
    }

    FaultTable.Row row() {
        return FaultTable.of(kind);
    }

    boolean has(Trait trait) {
        return row().has(trait);
    }
}
