package dev.lockstep.readthrough.internal.cache.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.cache.protocol.ReadState.Step;
import org.junit.jupiter.api.Test;

/** What a driver does in the cases that it meets every day. {@link ProtocolIT} has all others. */
class ReadStateTest {

    private static final GateState GATE = GateText.parse("0:n1:aa 100:n2:bb");
    private static final EntryReply NAME = new EntryReply("Nn2:blue", "bb");

    private final ReadState begun = ReadState.start(GATE, 5, 105, "x", GenerationPolicy.LONG_LIVED);

    private static EntryReply atKey(String text) {
        return new EntryReply(text, "aa");
    }

    @Test
    void showsAValue() {
        ReadState reported = begun.afterGetOrClaim(atKey("Vn1:blue:red"), NAME);
        assertThat(reported.nextStep()).isEqualTo(Step.HIT);
        assertThat(reported.payload()).isEqualTo("red");
    }

    @Test
    void fillsWhatIsNotThere() {
        assertThat(begun.nextStep()).isEqualTo(Step.GET_OR_CLAIM);
        assertThat(begun.newEntry()).isEqualTo("Cn1:x");
        ReadState claimed = begun.afterGetOrClaim(new EntryReply(null, "aa"), NAME);
        assertThat(claimed.nextStep()).isEqualTo(Step.CHECK_LOCKS);
        ReadState free = claimed.afterLockCheck(true);
        assertThat(free.nextStep()).isEqualTo(Step.LOAD);
        ReadState loaded = free.afterLoad("red");
        assertThat(loaded.nextStep()).isEqualTo(Step.FILL);
        assertThat(loaded.expectedEntry()).isEqualTo("Cn1:x");
        assertThat(loaded.newEntry()).isEqualTo("Vn1:blue:red");
    }

    @Test
    void leavesWhatAWriterIsAboutToChange() {
        assertThat(begun.afterGetOrClaim(new EntryReply(null, "aa"), NAME)
                        .afterLockCheck(false)
                        .nextStep())
                .isEqualTo(Step.LOAD_UNCACHED);
    }

    @Test
    void takesOverWhatIsVoid() {
        for (String text : new String[] {"Vn0:blue:red", "Vn1:green:red", "Cn0:y", "red", ""}) {
            ReadState reported = begun.afterGetOrClaim(atKey(text), NAME);
            assertThat(reported.nextStep()).as(text).isEqualTo(Step.CLAIM_INVALID_ENTRY);
            assertThat(reported.expectedEntry()).isEqualTo(text);
            assertThat(reported.newEntry()).isEqualTo("Cn1:x");
            assertThat(reported.afterCompareAndSet(atKey("Cn1:x")).nextStep()).isEqualTo(Step.CHECK_LOCKS);
            assertThat(reported.afterCompareAndSet(atKey("Cn1:y")).nextStep()).isEqualTo(Step.AWAIT_OTHER_LOAD);
            assertThat(reported.afterCompareAndSet(atKey("Vn1:blue:red")).nextStep())
                    .isEqualTo(Step.HIT);
        }
    }

    @Test
    void namesACacheThatHasNoName() {
        ReadState reported = begun.afterGetOrClaim(new EntryReply(null, "aa"), new EntryReply(null, "bb"));
        assertThat(reported.nextStep()).isEqualTo(Step.CREATE_GENERATION);
        assertThat(reported.expectedEntry()).isNull();
        assertThat(reported.newEntry()).isEqualTo("Nn2:x");
        assertThat(reported.afterCompareAndSet(new EntryReply("Nn2:green", "bb"))
                        .afterLockCheck(true)
                        .afterLoad("red")
                        .newEntry())
                .as("somebody else was faster")
                .isEqualTo("Vn1:green:red");
    }

    @Test
    void awaitsWhatAnotherLoads() {
        assertThat(begun.afterGetOrClaim(atKey("Cn1:y"), NAME).nextStep()).isEqualTo(Step.AWAIT_OTHER_LOAD);
    }

    @Test
    void refreshesOnlyWhatHasItsMark() {
        ReadState shown = begun.afterGetOrClaim(atKey("Vn1:blue:@17=red"), NAME);
        ReadState marks = shown.startRefresh(35);
        assertThat(marks.nextStep()).isEqualTo(Step.MARK_REFRESH);
        assertThat(marks.expectedEntry()).isEqualTo("Vn1:blue:@17=red");
        assertThat(marks.newEntry()).isEqualTo("Vn1:blue:@z:x=red");

        ReadState marked = marks.afterCompareAndSet(atKey("Vn1:blue:@z:x=red"));
        assertThat(marked.nextStep()).isEqualTo(Step.LOAD);
        ReadState loaded = marked.afterLoad("=green");
        assertThat(loaded.nextStep()).isEqualTo(Step.FILL);
        assertThat(loaded.expectedEntry()).isEqualTo("Vn1:blue:@z:x=red");
        assertThat(loaded.newEntry()).isEqualTo("Vn1:blue:=green");

        assertThat(marks.afterCompareAndSet(atKey("Vn1:blue:@z:y=red")).nextStep())
                .as("another one refreshes it")
                .isEqualTo(Step.LOAD_UNCACHED);
        assertThat(marks.afterCompareAndSet(new EntryReply(null, "aa")).nextStep())
                .as("deleted")
                .isEqualTo(Step.LOAD_UNCACHED);
        assertThat(marks.afterCompareAndSet(EntryReply.UNAVAILABLE).nextStep()).isEqualTo(Step.LOAD_UNCACHED);
    }

    @Test
    void doesWithoutRedis() {
        assertThat(begun.afterGetOrClaim(EntryReply.UNAVAILABLE, EntryReply.UNAVAILABLE)
                        .nextStep())
                .isEqualTo(Step.LOAD_UNCACHED);
        assertThat(begun.afterGetOrClaim(new EntryReply("Vn1:blue:red", "cc"), NAME)
                        .nextStep())
                .as("another history")
                .isEqualTo(Step.LOAD_UNCACHED);
        assertThat(ReadState.start(GateState.INITIAL, 5, 105, "x", GenerationPolicy.LONG_LIVED)
                        .nextStep())
                .as("a closed gate")
                .isEqualTo(Step.LOAD_UNCACHED);
    }
}
