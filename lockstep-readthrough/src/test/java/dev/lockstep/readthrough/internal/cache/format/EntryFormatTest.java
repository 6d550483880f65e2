package dev.lockstep.readthrough.internal.cache.format;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class EntryFormatTest {

    @Test
    void readsWhatItHasWritten() {
        assertThat(EntryFormat.parsePayload(EntryFormat.encodeValue("n1", "blue", "{\"a\":1}"), "n1", "blue"))
                .isEqualTo("{\"a\":1}");
        assertThat(EntryFormat.parsePayload(EntryFormat.encodeValue("n1", "blue", ""), "n1", "blue"))
                .isEmpty();
        assertThat(EntryFormat.isClaim(EntryFormat.encodeClaim("n1", "x"), "n1"))
                .isTrue();
        assertThat(EntryFormat.parseGeneration(EntryFormat.encodeGeneration("n1", "blue"), "n1"))
                .isEqualTo("blue");
    }

    @Test
    void tellsWhatStandsBeforeThePayload() {
        assertThat(EntryFormat.header("Vn1:blue:{\"a\":1}")).isEqualTo("Vn1:blue:");
        for (String other : new String[] {"Vn1:blue:", "Vn1:blue", "V", "", "Nn1:blue", "Cn1:a:b"}) {
            assertThat(EntryFormat.header(other)).isEqualTo(other);
        }
    }

    @Test
    void knowsNothingOfAnotherNumberOrName() {
        assertThat(EntryFormat.parsePayload(EntryFormat.encodeValue("n1", "blue", "1"), "n2", "blue"))
                .isNull();
        assertThat(EntryFormat.parsePayload(EntryFormat.encodeValue("n1", "blue", "1"), "n1", "red"))
                .isNull();
        assertThat(EntryFormat.parsePayload(EntryFormat.encodeValue("n1", "blue", "1"), "n", "blue"))
                .isNull();
        assertThat(EntryFormat.isClaim(EntryFormat.encodeClaim("n12", "x"), "n1"))
                .isFalse();
        assertThat(EntryFormat.parseGeneration(EntryFormat.encodeGeneration("n2", "blue"), "n1"))
                .isNull();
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
        assertThat(EntryFormat.parsePayload(text, "n1", "blue")).isNull();
        assertThat(EntryFormat.isClaim(text, "n1")).isFalse();
        assertThat(EntryFormat.parseGeneration(text, "n1")).isNull();
    }
}
