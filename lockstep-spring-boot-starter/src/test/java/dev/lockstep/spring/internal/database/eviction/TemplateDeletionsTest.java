package dev.lockstep.spring.internal.database.eviction;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TemplateDeletionsTest {
    @ParameterizedTest
    @CsvSource({
        "prices::*,true",
        "*prices::eu::*,true",
        "price?::*,true",
        "[p]rices::1*,true",
        "*::*,true",
        "*::17,true",
        "users::*,false",
        "prices*,false"
    })
    void aSearchClearsTheCacheThatItMayMatch(String pattern, boolean clears) {
        assertThat(TemplateDeletions.searchesUnder("prices::", pattern)).isEqualTo(clears);
    }
}
