package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.internal.archive.MomentLimits;
import java.util.Arrays;

/** Decides when to ask for a moment, so that all answers arrive just before a full second. Confined to one thread. */
final class MomentSchedule {

    private static final long SECOND = 1_000;
    /** It asks nearly as early as {@link MomentLimits} allows, which leaves a busy machine the most time. */
    private static final long LEAD = MomentLimits.BEFORE_A_SECOND.toMillis() - 10;

    private final long[] answerMillis = new long[5];
    private int next;

    void answeredIn(long millis) {
        answerMillis[next] = millis;
        next = (next + 1) % answerMillis.length;
    }

    /** Only the quickest of the latest answers counts: it shows a slow network, while a single slow one shows a busy machine. */
    long millisToWait(long now) {
        long lead = Math.max(LEAD, Arrays.stream(answerMillis).min().orElseThrow() + LEAD / 2);
        return SECOND - (now + lead) % SECOND;
    }
}
