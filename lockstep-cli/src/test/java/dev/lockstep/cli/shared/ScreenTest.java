package dev.lockstep.cli.shared;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Stream;
import org.jline.utils.AttributedString;
import org.junit.jupiter.api.Test;

/** How lines get into a window that is too small for them. */
class ScreenTest {

    private static List<String> fitted(int columns, int rows, String... lines) {
        return Screen.InPlace.fit(Stream.of(lines).map(AttributedString::new).toList(), columns, rows).stream()
                .map(AttributedString::toString)
                .toList();
    }

    @Test
    void aLongLineGoesOnBelowAtABlank() {
        assertThat(fitted(12, 9, "short", "one two three four five"))
                .containsExactly("short", "one two ", "    three ", "    four ", "    five");
    }

    @Test
    void whatHasNoBlanksIsBrokenAnywhereAndNothingIsLost() {
        assertThat(fitted(10, 9, "abcdefghijklmnop")).containsExactly("abcdefghij", "    klmnop");
        assertThat(fitted(10, 9, "主节点主节点")).containsExactly("主节点主节", "    点");
    }

    @Test
    void linesThatAreTooManyAreCounted() {
        assertThat(fitted(40, 3, "a", "b", "c")).containsExactly("a", "b", "c");
        assertThat(fitted(40, 3, "a", "b", "c", "d"))
                .containsExactly("a", "b", "... 2 more lines (enlarge the window)");
    }
}
