package dev.lockstep.spring.internal.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.topology.Position;
import java.io.IOException;
import java.net.HttpCookie;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** One text holds what was seen of several deployments. */
class TokenCodecTest {

    private static TokenPart cluster(int number, int shards) {
        Map<String, Position> positions = new LinkedHashMap<>();
        for (int i = 1; i <= shards; i++) {
            positions.put("slots-%016x".formatted(i), new Position("f%019x%020x".formatted(number, i), 1_000_000L * i));
        }
        return new TokenPart("%016x".formatted(number), positions);
    }

    private static String write(TokenPart... parts) {
        String text = TokenCodec.encode(List.of(parts), () -> {});
        assertThat(SessionCookie.of(text, true, "/shop").toString()).hasSizeLessThan(4096);
        return text;
    }

    @Test
    void eachPartIsAnIdAndASessionToken() {
        String text = write(cluster(1, 2), cluster(3, 0));

        assertThat(text)
                .isEqualTo("0000000000000001:"
                        + TokenCodec.toSessionToken(cluster(1, 2).positions()) + "|0000000000000003:1");
        assertThat(TokenCodec.decode(text)).containsExactly(cluster(1, 2), cluster(3, 0));
    }

    /** With an unreadable token, all reads go to the primaries. */
    @Test
    void aStoredCookieIsReadWholeOrNotAtAll() throws IOException {
        List<String> cookies = Files.readAllLines(Path.of("src/test/resources/stored/df8f11e3/cookies.txt")).stream()
                .map(header -> HttpCookie.parse(header).getFirst().getValue())
                .toList();
        TokenPart unidentified =
                new TokenPart(TokenPart.NO_DEPLOYMENT_ID, cluster(1, 2).positions());

        assertThat(TokenCodec.decode(cookies.get(0))).containsExactly(unidentified);
        assertThatThrownBy(() -> TokenCodec.decode(cookies.get(1))).isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> TokenCodec.decode(cookies.get(2))).isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void whatDoesNotFitGoesUntold() {
        assertThat(TokenCodec.decode(write(cluster(1, 40), cluster(2, 3), cluster(3, 30))))
                .containsExactlyInAnyOrder(cluster(1, 0), cluster(2, 3), cluster(3, 30));
        assertThat(TokenCodec.decode(write(cluster(1, 100), cluster(2, 3))))
                .containsExactlyInAnyOrder(cluster(1, 0), cluster(2, 3));
        TokenPart[] many = IntStream.range(1, 300).mapToObj(i -> cluster(i, 1)).toArray(TokenPart[]::new);
        assertThat(TokenCodec.decode(write(many))).containsExactly(TokenPart.primaryOnly(TokenPart.ALL_DEPLOYMENTS));
    }

    @Test
    void aDamagedTokenIsRefusedOrStaysFitForACookie() {
        String text = write(cluster(1, 2), cluster(2, 2));
        for (int i = 0; i < text.length(); i++) {
            for (String damage : List.of("", "~", "%", "%0A", ";", "0")) {
                List<TokenPart> parts;
                try {
                    parts = TokenCodec.decode(text.substring(0, i) + damage + text.substring(i + 1));
                } catch (IllegalArgumentException refused) {
                    continue;
                }
                write(parts.toArray(TokenPart[]::new));
            }
        }
    }
}
