package dev.lockstep.readthrough.internal.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.protocol.Reading.Step;
import org.junit.jupiter.api.Test;

/** What a driver does in the cases that it meets every day. {@link ProtocolIT} has all others. */
class ReadingTest {

    private static final GateState GATE = GateState.parse("0:n1:aa 100:n2:bb");
    private static final SeenEntry NAME = new SeenEntry("Nn2:blue", "bb");

    private final Reading begun = Reading.of(GATE, 5, 105, "x");

    private static SeenEntry atKey(String text) {
        return new SeenEntry(text, "aa");
    }

    @Test
    void showsAValue() {
        Reading told = begun.after(atKey("Vn1:blue:red"), NAME);
        assertThat(told.next()).isEqualTo(Step.SHOW);
        assertThat(told.payload()).isEqualTo("red");
    }

    @Test
    void fillsWhatIsNotThere() {
        assertThat(begun.next()).isEqualTo(Step.LOOK);
        assertThat(begun.text()).isEqualTo("Cn1:x");
        Reading claimed = begun.after(new SeenEntry(null, "aa"), NAME);
        assertThat(claimed.next()).isEqualTo(Step.ASK);
        Reading free = claimed.after(true);
        assertThat(free.next()).isEqualTo(Step.LOAD);
        Reading loaded = free.after("red");
        assertThat(loaded.next()).isEqualTo(Step.FILL);
        assertThat(loaded.expected()).isEqualTo("Cn1:x");
        assertThat(loaded.text()).isEqualTo("Vn1:blue:red");
    }

    @Test
    void leavesWhatAWriterIsAboutToChange() {
        assertThat(begun.after(new SeenEntry(null, "aa"), NAME).after(false).next())
                .isEqualTo(Step.LEAVE);
    }

    @Test
    void takesOverWhatIsVoid() {
        for (String text : new String[] {"Vn0:blue:red", "Vn1:green:red", "Cn0:y", "red", ""}) {
            Reading told = begun.after(atKey(text), NAME);
            assertThat(told.next()).as(text).isEqualTo(Step.TAKE_OVER);
            assertThat(told.expected()).isEqualTo(text);
            assertThat(told.text()).isEqualTo("Cn1:x");
            assertThat(told.after(atKey("Cn1:x")).next()).isEqualTo(Step.ASK);
            assertThat(told.after(atKey("Cn1:y")).next()).isEqualTo(Step.AWAIT);
            assertThat(told.after(atKey("Vn1:blue:red")).next()).isEqualTo(Step.SHOW);
        }
    }

    @Test
    void namesACacheThatHasNoName() {
        Reading told = begun.after(new SeenEntry(null, "aa"), new SeenEntry(null, "bb"));
        assertThat(told.next()).isEqualTo(Step.NAME);
        assertThat(told.expected()).isNull();
        assertThat(told.text()).isEqualTo("Nn2:x");
        assertThat(told.after(new SeenEntry("Nn2:green", "bb"))
                        .after(true)
                        .after("red")
                        .text())
                .as("somebody else was faster")
                .isEqualTo("Vn1:green:red");
    }

    @Test
    void awaitsWhatAnotherLoads() {
        assertThat(begun.after(atKey("Cn1:y"), NAME).next()).isEqualTo(Step.AWAIT);
    }

    @Test
    void refreshesOnlyWhatHasItsMark() {
        Reading shown = begun.after(atKey("Vn1:blue:@17=red"), NAME);
        Reading marks = shown.refresh(35);
        assertThat(marks.next()).isEqualTo(Step.MARK);
        assertThat(marks.expected()).isEqualTo("Vn1:blue:@17=red");
        assertThat(marks.text()).isEqualTo("Vn1:blue:@z:x=red");

        Reading marked = marks.after(atKey("Vn1:blue:@z:x=red"));
        assertThat(marked.next()).isEqualTo(Step.LOAD);
        Reading loaded = marked.after("=green");
        assertThat(loaded.next()).isEqualTo(Step.FILL);
        assertThat(loaded.expected()).isEqualTo("Vn1:blue:@z:x=red");
        assertThat(loaded.text()).isEqualTo("Vn1:blue:=green");

        assertThat(marks.after(atKey("Vn1:blue:@z:y=red")).next())
                .as("another one refreshes it")
                .isEqualTo(Step.LEAVE);
        assertThat(marks.after(new SeenEntry(null, "aa")).next()).as("deleted").isEqualTo(Step.LEAVE);
        assertThat(marks.after(SeenEntry.NOTHING).next()).isEqualTo(Step.LEAVE);
    }

    @Test
    void doesWithoutRedis() {
        assertThat(begun.after(SeenEntry.NOTHING, SeenEntry.NOTHING).next()).isEqualTo(Step.LEAVE);
        assertThat(begun.after(new SeenEntry("Vn1:blue:red", "cc"), NAME).next())
                .as("another history")
                .isEqualTo(Step.LEAVE);
        assertThat(Reading.of(GateState.NEW, 5, 105, "x").next())
                .as("a closed gate")
                .isEqualTo(Step.LEAVE);
    }
}
