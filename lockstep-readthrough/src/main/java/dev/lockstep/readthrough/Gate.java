package dev.lockstep.readthrough;

import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/** What a reader has to know before it believes Redis, and before others may be shown what it loads. */
interface Gate {

    /** What counts in Redis now; null if the database does not tell. */
    @Nullable
    GateState now();

    /** Which of these locks no writer holds. In doubt none. */
    BitSet free(BitSet locks);

    /** Whether a near cache may show what was deleted in Redis for so long, as far as writers are concerned. */
    boolean allowsNear(int cache, long nanos);

    /** Tells readers where this process's writers take their locks, and returns in how many nanoseconds all of them know. */
    default long announce() {
        return 0;
    }

    /** Somebody found another history than the gate names. */
    void notice();
}
