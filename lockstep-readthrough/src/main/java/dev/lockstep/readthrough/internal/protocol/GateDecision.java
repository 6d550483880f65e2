package dev.lockstep.readthrough.internal.protocol;

import dev.lockstep.readthrough.internal.protocol.GateState.Statement;
import dev.lockstep.topology.SlotRange;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Decides what the gate should say: a pure function of the gate and the shards, as one process knows them.
 *
 * <p>Whatever it decides, no reader gets an old value, since each change comes with a new number. But each change also empties
 * the cache for the slots in question. So a history is named
 *
 * <ul>
 *   <li>at once if it continues the one that the gate names: its primary was promoted;
 *   <li>at once if the gate has said the same for a while: slots have moved to another shard, or all nodes have restarted;
 *   <li>else after {@link #PATIENCE}: another process has just named another one, or closed the gate, and may know better than
 *       one that is still connected to a deposed primary.
 * </ul>
 *
 * <p>Any process that notices a difference writes the decision to the database, by compare and set.
 */
public final class GateDecision {

    /** Longer than a process trusts a state, so that writers that wait for a closed gate find it closed. */
    public static final long PATIENCE = Duration.ofSeconds(2).toNanos();

    /** More would not fit into the text of a gate: MySQL has room for 65,535 characters. */
    static final int MOST_STATEMENTS = 1000;

    private GateDecision() {}

    /**
     * What a process sees of a shard.
     *
     * @param history of its primary
     * @param parent which history that one continues; null if none
     */
    public record SeenShard(
            SlotRange slots, String history, @Nullable String parent) {}

    /**
     * The gate as it should be; the same if nothing is to be changed.
     *
     * @param number a new one. Slots may share it: it only matters that none of them ever had it
     */
    public static GateState of(KnownGate belief, Collection<SeenShard> sights, long now, String number) {
        GateState gate = belief.gate();
        for (SeenShard sight : sights) {
            gate = gate.changed(
                    sight.slots(),
                    old -> old.names(sight.history()) || !isDue(old, sight, belief, now)
                            ? old
                            : new Statement(old.from(), number, sight.history()));
        }
        return gate.statements().size() > MOST_STATEMENTS ? gate.renewed(number) : gate;
    }

    private static boolean isDue(Statement old, SeenShard sight, KnownGate belief, long now) {
        return old.names(String.valueOf(sight.parent())) || now - belief.since(old) >= PATIENCE;
    }

    /**
     * The gate for writers that cannot reach the primaries of some slots: closed for all slots of these primaries. Unchanged if
     * they are closed already.
     */
    public static GateState away(GateState gate, Collection<Integer> slots, String number) {
        List<String> histories =
                slots.stream().map(slot -> gate.at(slot).history()).toList();
        return gate.changed(
                SlotRange.ALL,
                old -> old.isClosed() || !histories.contains(old.history())
                        ? old
                        : new Statement(old.from(), number, ""));
    }
}
