package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.internal.faults.SlotPlacement;
import java.io.Serializable;

/**
 * One key of the workload. Only one thread ever changes it, so what may be read from it is known at every moment.
 *
 * @param id its number in the history, from 0
 * @param writer the thread that changes it
 * @param slot its slot in a cluster; {@link SlotPlacement} knows which shard owned the slot when
 */
record Key(int id, String name, Type type, int writer, int slot) implements Serializable {

    enum Type {
        /** Holds {@code writer:id:sequence}; the sequence grows by one with each write. */
        REGISTER,
        COUNTER,
        LIST
    }
}
