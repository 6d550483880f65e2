package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.client.internal.route.SlotLabels;
import dev.lockstep.topology.Position;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SessionTokenTest {

    private static final String HISTORY = "0123456789abcdef0123456789abcdef01234567";

    @Test
    void itsTextCarriesAllThatItHolds() {
        Map<String, Position> seen = new LinkedHashMap<>();
        seen.put("my~master /ü", new Position(HISTORY, 123_456_789_012L));
        seen.put("other", new Position(HISTORY, 0));
        SessionToken token = new SessionToken(seen);

        assertThat(SessionToken.parse(token.toString())).isEqualTo(token).hasSameHashCodeAs(token);
        assertThat(token.toString()).matches("[-A-Za-z0-9_.%+*~]+");
    }

    @Test
    void aStoredTokenIsReadWhole() throws IOException {
        String stored = Files.readString(Path.of("src/test/resources/stored/df8f11e3/token.txt"))
                .strip();

        assertThat(SessionToken.parse(stored).positionsByShard())
                .isEqualTo(Map.of(
                        "my~master /ü",
                        new Position(HISTORY, 123_456_789_012L),
                        "10.0.0.1:6379",
                        new Position(HISTORY, 0)));
    }

    @Test
    void aStoredTokenSaysThatOtherShardsAreUnused() throws IOException {
        String stored = Files.readString(Path.of("src/test/resources/stored/5d82b455/token.txt"));

        assertThat(SessionToken.parse(stored).positionsByShard())
                .containsOnlyKeys("slots-74ffbc96267ccfdf", SlotLabels.OTHERS_UNSEEN);
    }

    @Test
    void aSessionThatHasSeenNothingHasATokenToo() {
        assertThat(SessionToken.parse(new SessionToken(Map.of()).toString()).positionsByShard())
                .isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "hello",
                "2~mymaster~" + HISTORY + "~1",
                "1~mymaster~" + HISTORY,
                "1~mymaster~nothex~1",
                "1~mymaster~" + HISTORY + "~-1",
                "1~mymaster~" + HISTORY + "~99999999999999999999"
            })
    void whatIsNoTokenIsRefusedWithWhatWasExpected(String text) {
        assertThatThrownBy(() -> SessionToken.parse(text))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageStartingWith("Invalid session token: expected a string that ");
    }
}
