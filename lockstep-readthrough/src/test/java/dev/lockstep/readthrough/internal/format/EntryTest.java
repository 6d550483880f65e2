package dev.lockstep.readthrough.internal.format;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class EntryTest {

    @Test
    void readsWhatItHasWritten() {
        assertThat(Entry.payload(Entry.value("n1", "blue", "{\"a\":1}"), "n1", "blue"))
                .isEqualTo("{\"a\":1}");
        assertThat(Entry.payload(Entry.value("n1", "blue", ""), "n1", "blue")).isEmpty();
        assertThat(Entry.isClaim(Entry.claim("n1", "x"), "n1")).isTrue();
        assertThat(Entry.nameIn(Entry.name("n1", "blue"), "n1")).isEqualTo("blue");
    }

    @Test
    void tellsWhatStandsBeforeThePayload() {
        assertThat(Entry.head("Vn1:blue:{\"a\":1}")).isEqualTo("Vn1:blue:");
        for (String other : new String[] {"Vn1:blue:", "Vn1:blue", "V", "", "Nn1:blue", "Cn1:a:b"}) {
            assertThat(Entry.head(other)).isEqualTo(other);
        }
    }

    @Test
    void knowsNothingOfAnotherNumberOrName() {
        assertThat(Entry.payload(Entry.value("n1", "blue", "1"), "n2", "blue")).isNull();
        assertThat(Entry.payload(Entry.value("n1", "blue", "1"), "n1", "red")).isNull();
        assertThat(Entry.payload(Entry.value("n1", "blue", "1"), "n", "blue")).isNull();
        assertThat(Entry.isClaim(Entry.claim("n12", "x"), "n1")).isFalse();
        assertThat(Entry.nameIn(Entry.name("n2", "blue"), "n1")).isNull();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "1",
                "V",
                "Vn1",
                "Vn1:",
                "Vn1:blue",
                "vn1:blue:1",
                " Vn1:blue:1",
                "Nn1:",
                "Nn1:a:b",
                "Nn1:a b",
                "\0\377"
            })
    void whatOthersLeaveIsVoid(String text) {
        assertThat(Entry.payload(text, "n1", "blue")).isNull();
        assertThat(Entry.isClaim(text, "n1")).isFalse();
        assertThat(Entry.nameIn(text, "n1")).isNull();
    }
}
