package dev.lockstep.sync.internal.verify.recheck;

import static dev.lockstep.sync.internal.verify.recheck.Suspect.Verdict.AGAIN;
import static dev.lockstep.sync.internal.verify.recheck.Suspect.Verdict.DIFFERENT;
import static dev.lockstep.sync.internal.verify.recheck.Suspect.Verdict.EQUAL;
import static dev.lockstep.sync.internal.verify.recheck.Suspect.Verdict.UNSETTLED;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.HashKey;
import dev.lockstep.sync.internal.verify.content.ElementHasher;
import dev.lockstep.sync.internal.verify.content.Expiry;
import dev.lockstep.sync.internal.verify.content.KeyState;
import dev.lockstep.sync.internal.verify.content.PairedReader.Both;
import dev.lockstep.sync.internal.verify.content.ValueDigest;
import dev.lockstep.sync.internal.verify.side.ContentSize;
import dev.lockstep.sync.verify.Difference;
import dev.lockstep.sync.verify.Part;
import java.nio.ByteBuffer;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** When a key is judged, with the time as an argument. Patience 10 s: still for 2 s is still. */
public class SuspectTest {

    private static final long SECOND = 1_000_000_000;
    private static final HashKey KEY = new HashKey(1, 2);

    private final Suspect suspect = new Suspect(new byte[] {'k'}, 10 * SECOND, 0);

    public static KeyState state(String type, int value) {
        ValueDigest tally = new ValueDigest(KEY.newHasher());
        new ElementHasher(KEY, tally)
                .position(0)
                .body(ByteBuffer.wrap(new byte[] {(byte) value}))
                .end(Part.VALUE);
        return new KeyState(type, Expiry.NEVER, tally, 1_000, true, ContentSize.NONE);
    }

    private Suspect.Verdict at(double seconds, int source, int target) {
        return during(seconds, seconds, source, target);
    }

    private Suspect.Verdict during(double began, double ended, int source, int target) {
        return evaluate(
                state("string", source), state("string", target), (long) (began * SECOND), (long) (ended * SECOND));
    }

    /** With a target that has caught up, and no reported change. */
    private Suspect.Verdict evaluate(KeyState source, KeyState target, long beganNanos, long endedNanos) {
        Suspect.Writes none = new Suspect.Writes(Long.MAX_VALUE, Long.MIN_VALUE, true);
        return suspect.evaluate(new Both<>(source, target), none, beganNanos, endedNanos);
    }

    private Suspect.Verdict at(double seconds, int source, int target, Suspect.Writes writes) {
        long nanos = (long) (seconds * SECOND);
        return suspect.evaluate(new Both<>(state("string", source), state("string", target)), writes, nanos, nanos);
    }

    private static Suspect.Writes tracked(double caughtUp, double lastChange) {
        return new Suspect.Writes((long) (caughtUp * SECOND), (long) (lastChange * SECOND), true);
    }

    private static Suspect.Writes untracked(double caughtUp) {
        return new Suspect.Writes((long) (caughtUp * SECOND), Long.MAX_VALUE, false);
    }

    @Test
    void aMatchCountsOnceTheTargetHasTheLastChange() {
        assertThat(at(1, 2, 2, tracked(0.5, 0.9))).isEqualTo(AGAIN);
        assertThat(at(2, 2, 2, tracked(1.5, 1.9)))
                .as("changed and changed back")
                .isEqualTo(AGAIN);
        assertThat(at(2.5, 2, 2, tracked(2, 1.9))).isEqualTo(EQUAL);
    }

    @Test
    void aKeyThatAlwaysMatchesButNeverRestsIsUnsettled() {
        assertThat(at(0, 2, 2, tracked(-1, 0))).isEqualTo(AGAIN);
        assertThat(suspect.postpone(tracked(8, 9), 9 * SECOND)).isTrue();
        assertThat(suspect.postpone(tracked(9, 10), 10 * SECOND)).isFalse();
        assertThat(at(10, 2, 2, tracked(9, 10))).isEqualTo(UNSETTLED);
    }

    @Test
    void withoutTrackingAQuietKeyNeedsTwoReadings() {
        assertThat(at(0, 2, 2, untracked(-1))).isEqualTo(AGAIN);
        assertThat(at(0.1, 2, 2, untracked(0.05))).isEqualTo(EQUAL);
    }

    @Test
    void withoutTrackingABusyKeyMustRest() {
        assertThat(at(0, 2, 1, untracked(0))).isEqualTo(AGAIN);
        assertThat(at(0.1, 2, 2, untracked(0.1))).isEqualTo(AGAIN);
        assertThat(at(0.5, 2, 2, untracked(0.5))).isEqualTo(AGAIN);
        assertThat(at(0.7, 2, 2, untracked(0.7))).isEqualTo(EQUAL);
    }

    @Test
    void nothingDiffersWhileTheTargetIsBehind() {
        assertThat(at(0, 2, 1, tracked(-20, 0))).isEqualTo(AGAIN);
        assertThat(at(5, 2, 1, tracked(-15, 0))).isEqualTo(AGAIN);
        assertThat(at(10, 2, 1, tracked(-10, 0))).isEqualTo(UNSETTLED);
        assertThat(suspect.isWaitingForTarget()).isTrue();
    }

    @Test
    void whatStaysUnlikeForLongEnoughDiffers() {
        assertThat(at(0, 1, 2)).isEqualTo(AGAIN);
        assertThat(at(0.05, 1, 2)).isEqualTo(AGAIN);
        assertThat(at(1.99, 1, 2)).isEqualTo(AGAIN);
        assertThat(at(2, 1, 2)).isEqualTo(DIFFERENT);
        assertThat(suspect.kinds()).isEqualTo(Set.of(Difference.Kind.VALUE));
    }

    @Test
    void aChangeOnEitherSideBeginsTheWaitAnew() {
        assertThat(at(0, 1, 2)).isEqualTo(AGAIN);
        assertThat(at(1.9, 3, 2)).isEqualTo(AGAIN);
        assertThat(at(3.8, 3, 4)).isEqualTo(AGAIN);
        assertThat(at(5.7, 3, 4)).isEqualTo(AGAIN);
        assertThat(at(5.8, 3, 4)).isEqualTo(DIFFERENT);
    }

    @Test
    void oneLongPauseProvesNothingByItself() {
        assertThat(at(0, 1, 2)).isEqualTo(AGAIN);
        assertThat(at(9, 3, 2)).isEqualTo(AGAIN);
    }

    @Test
    void whatKeepsChangingUntilThePatienceIsOverIsUnsettled() {
        int value = 10;
        for (double now = 0; now < 10; now += 0.5) {
            assertThat(at(now, value, value - 1)).isEqualTo(AGAIN);
            value++;
        }
        assertThat(at(10, value, value - 1)).isEqualTo(UNSETTLED);
    }

    @Test
    void whatBecameStillInTimeIsWaitedFor() {
        assertThat(at(0, 1, 2)).isEqualTo(AGAIN);
        assertThat(at(9.9, 3, 2)).isEqualTo(AGAIN);
        assertThat(at(11, 3, 2)).isEqualTo(AGAIN);
        assertThat(at(11.9, 3, 2)).isEqualTo(DIFFERENT);
    }

    @Test
    void pausesGrowAndEndWhenItIsStillForLongEnough() {
        at(0, 1, 2);
        assertThat(suspect.nextReadNanos()).isEqualTo(SECOND / 20);
        at(0.05, 1, 2);
        assertThat(suspect.nextReadNanos()).isEqualTo(3 * SECOND / 20);
        at(1.9, 1, 2);
        assertThat(suspect.nextReadNanos()).isEqualTo(2 * SECOND);
    }

    @Test
    void theTimeThatReadingTakesIsNotCounted() {
        assertThat(during(0, 30, 1, 2)).isEqualTo(AGAIN);
        assertThat(during(31, 61, 1, 2)).as("1 s between the readings").isEqualTo(AGAIN);
        assertThat(during(62, 92, 1, 2)).isEqualTo(DIFFERENT);
    }

    @Test
    void whatIsNotUnderstoodAndDiffersIsUnsettled() {
        assertThat(evaluate(state("vectorset", 1), state("vectorset", 2), 0, 0)).isEqualTo(AGAIN);
        assertThat(evaluate(state("vectorset", 1), state("vectorset", 2), 3 * SECOND, 3 * SECOND))
                .isEqualTo(UNSETTLED);
    }

    @Test
    void whatCannotBeReadAsAWholeIsUnsettled() {
        KeyState torn =
                new KeyState("hash", Expiry.NEVER, new ValueDigest(KEY.newHasher()), 0, false, ContentSize.NONE);
        assertThat(evaluate(torn, torn, 0, 0)).isEqualTo(AGAIN);
        assertThat(evaluate(torn, torn, 9 * SECOND, 9 * SECOND)).isEqualTo(AGAIN);
        assertThat(evaluate(torn, torn, 10 * SECOND, 10 * SECOND)).isEqualTo(UNSETTLED);
    }
}
