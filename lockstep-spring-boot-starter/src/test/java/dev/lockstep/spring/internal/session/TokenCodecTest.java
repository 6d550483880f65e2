package dev.lockstep.spring.internal.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.client.SessionToken;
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

/** One text holds what was seen of several deployments, and released pods find the main one in it. */
class TokenCodecTest {

    private static TokenPart cluster(int number, int shards) {
        Map<String, Position> positions = new LinkedHashMap<>();
        for (int i = 1; i <= shards; i++) {
            positions.put("slots-%016x".formatted(i), new Position("f%019x%020x".formatted(number, i), 1_000_000L * i));
        }
        return new TokenPart("%016x".formatted(number), positions);
    }

    private static String write(TokenPart main, TokenPart... others) {
        String text = TokenCodec.encode(List.of(others), main, () -> {});
        assertThat(SessionCookie.of(text, true, "/shop").toString()).hasSizeLessThan(4096);
        return text;
    }

    @Test
    void releasedPodsFindTheMainPartAndNothingElse() {
        String text = write(cluster(1, 2), cluster(2, 3), cluster(3, 0));
        assertThat(SessionToken.parse(text))
                .isEqualTo(TokenCodec.toSessionToken(cluster(1, 2).positions()));
        assertThat(TokenCodec.decode(text)).containsExactly(cluster(2, 3), cluster(3, 0), cluster(1, 2));
    }

    @Test
    void releasedPodsIgnoreATokenWithoutAMainPart() {
        String text = write(null, cluster(2, 3));
        assertThatThrownBy(() -> SessionToken.parse(text)).isInstanceOf(IllegalArgumentException.class);
        assertThat(TokenCodec.decode(text)).containsExactly(cluster(2, 3));
    }

    /** The first has format 1. The others have format 2, with a main part and without. */
    @Test
    void storedCookiesAreReadWhole() throws IOException {
        List<HttpCookie> cookies =
                Files.readAllLines(Path.of("src/test/resources/stored/df8f11e3/cookies.txt")).stream()
                        .map(header -> HttpCookie.parse(header).get(0))
                        .toList();

        assertThat(cookies).extracting(HttpCookie::getName).containsOnly(RequestSession.COOKIE);
        assertThat(cookies.stream().map(cookie -> TokenCodec.decode(cookie.getValue())))
                .containsExactly(
                        List.of(new TokenPart(
                                TokenPart.NO_DEPLOYMENT_ID, cluster(1, 2).positions())),
                        List.of(cluster(2, 2), cluster(3, 0), cluster(1, 2)),
                        List.of(cluster(2, 2)));
    }

    @Test
    void whatDoesNotFitGoesUntold() {
        assertThat(TokenCodec.decode(write(cluster(1, 40), cluster(2, 3), cluster(3, 30))))
                .containsExactlyInAnyOrder(cluster(1, 40), cluster(2, 3), cluster(3, 0));
        assertThat(TokenCodec.decode(write(cluster(1, 100), cluster(2, 3))))
                .containsExactlyInAnyOrder(cluster(1, 0), cluster(2, 3));
        TokenPart[] many = IntStream.range(2, 200).mapToObj(i -> cluster(i, 1)).toArray(TokenPart[]::new);
        assertThat(TokenCodec.decode(write(cluster(1, 1), many)))
                .containsExactly(TokenPart.primaryOnly(TokenPart.ALL_DEPLOYMENTS));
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
                parts.forEach(part -> write(part.isPrimaryOnly() ? null : part, parts.get(0)));
            }
        }
    }
}
