package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.internal.archive.MomentLimits;
import dev.lockstep.sync.internal.server.Distance;
import java.util.ArrayDeque;
import java.util.Deque;

/** Decides when to ask for a moment, so that all answers arrive just before a full second. Confined to one thread. */
final class MomentSchedule {

    private static final long SECOND = 1_000;
    /** It asks nearly as early as {@link MomentLimits} allows, which leaves a busy machine the most time. */
    private static final long LEAD = MomentLimits.BEFORE_A_SECOND.toMillis() - 10;

    private static final int RECENT_ANSWERS = 5;
    private static final int BASELINE_ANSWERS = 60;

    /** Newest first. */
    private final Deque<Long> answerMillis = new ArrayDeque<>();

    private long leadMillis = LEAD;

    /**
     * On a busy machine one primary answers late while another answers at once, and an earlier question would make that one's position
     * too old. So a delay counts only if it has lasted for a minute, as in a large cluster, or if a round trip explains it: the network
     * has become slow, or moving slots need a second question.
     *
     * @param millis until the last primary had answered
     * @param distance of the farthest primary
     */
    void answeredIn(long millis, Distance distance) {
        answerMillis.addFirst(millis);
        if (answerMillis.size() > BASELINE_ANSWERS) {
            answerMillis.removeLast();
        }
        if (answerMillis.size() >= RECENT_ANSWERS) {
            long expectedMillis = Math.min(minOfLast(RECENT_ANSWERS), minOfLast(BASELINE_ANSWERS) + distance.millis());
            leadMillis = Math.max(LEAD, expectedMillis + LEAD / 2);
        }
    }

    private long minOfLast(int answers) {
        return answerMillis.stream().limit(answers).min(Long::compare).orElseThrow();
    }

    long millisToWait(long now) {
        return SECOND - (now + leadMillis) % SECOND;
    }
}
