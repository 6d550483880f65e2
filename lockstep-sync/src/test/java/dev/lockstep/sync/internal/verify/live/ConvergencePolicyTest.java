package dev.lockstep.sync.internal.verify.live;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.HashKey;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.verify.content.Expiry;
import dev.lockstep.sync.internal.verify.content.KeyState;
import dev.lockstep.sync.internal.verify.content.PairedReader;
import dev.lockstep.sync.internal.verify.content.ValueDigest;
import dev.lockstep.sync.internal.verify.run.ComparisonRound;
import dev.lockstep.sync.internal.verify.side.ContentSize;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ConvergencePolicyTest {

    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            nothing changes                     | 1                                                      | PAUSE
            the rounds shrink                   | 9000 4000 1500 400 90 20 8                             | PAUSE
            round trips set a floor             | 900 300 290 310 300 295 305                            | PAUSE
            keys change faster than they are read | 3000 3500 4000 4500 5000 5500                        | GIVE_UP
            the rounds shrink too slowly        | 9000 8900 8800 8700 8600 8500                          | GIVE_UP
            one round is slow                   | 50 50 50 50 50 2500 50                                 | PAUSE
            the load rises for good             | 50 3000 3000 3000 3000 3000 3000 3000 3000 3000 3000   | GIVE_UP
            """)
    void decidesAfterTheLastOfTheseRounds(String what, String millis, ConvergencePolicy.Next expected) {
        assertThat(after(RoundTripTime.ZERO, millis)).isEqualTo(expected);
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            only round trips are left           | 3000 700                            | PAUSE
            a large set takes many round trips  | 4500 4400 4600                      | PAUSE
            keys change faster than they are read | 7000 7500 8000 8500 9000 9500     | GIVE_UP
            """)
    void allowsForTheRoundTripsToAFarServer(String what, String millis, ConvergencePolicy.Next expected) {
        assertThat(after(new RoundTripTime(150), millis)).isEqualTo(expected);
    }

    @Test
    void readsLargeKeysNoMoreOftenThanItMust() {
        ConvergencePolicy narrowing = new ConvergencePolicy();
        assertThat(narrowing.afterRound(Duration.ofSeconds(3).toNanos(), RoundTripTime.ZERO, true))
                .isEqualTo(ConvergencePolicy.Next.ANOTHER_ROUND);
        assertThat(narrowing.afterRound(Duration.ofSeconds(1).toNanos(), RoundTripTime.ZERO, true))
                .isEqualTo(ConvergencePolicy.Next.PAUSE);
    }

    @Test
    void namesTheKeysThatTakeTheTime() {
        ComparisonRound round = new ComparisonRound(2);
        add(round, "session", "string", 100, 100);
        add(round, "ranking", "zset", 2_000_000, 200 << 20);
        assertThat(new ConvergencePolicy().failureMessage(round, Duration.ofSeconds(5), false))
                .contains(
                        "Comparing the last 2 changed keys took 5000 ms; expected at most 2000 ms",
                        "key 'ranking' (database 0), a sorted set of 2,000,000 elements.",
                        "You can stop writing to the large keys")
                .doesNotContain("session", "fewer keys");
        assertThat(ConvergencePolicy.warning(round, Duration.ofSeconds(5))).contains("took 5000 ms", "'ranking'");
    }

    @Test
    void blamesNoKeyIfManySmallOnesTakeTheTime() {
        ComparisonRound round = new ComparisonRound(10_000);
        IntStream.range(0, 10_000).forEach(i -> add(round, "session:" + i, "string", 100, 100));
        ConvergencePolicy narrowing = new ConvergencePolicy();
        assertThat(narrowing.failureMessage(round, Duration.ofSeconds(5), false))
                .contains("changes fewer keys")
                .doesNotContain("large keys", "-Xmx");
        assertThat(narrowing.failureMessage(round, Duration.ofSeconds(1), true)).contains("fit into memory", "-Xmx");
    }

    private static void add(ComparisonRound round, String key, String type, long elements, long bytes) {
        ValueDigest digest = new ValueDigest(new HashKey(1, 2).newHasher());
        KeyState state = new KeyState(type, Expiry.NEVER, digest, 0, true, ContentSize.of(elements, bytes));
        round.add(0, key.getBytes(StandardCharsets.UTF_8), new PairedReader.Both<>(state, state));
    }

    private static ConvergencePolicy.Next after(RoundTripTime distance, String millis) {
        ConvergencePolicy narrowing = new ConvergencePolicy();
        ConvergencePolicy.Next next = ConvergencePolicy.Next.ANOTHER_ROUND;
        for (String round : millis.split(" ", -1)) {
            assertThat(next).isEqualTo(ConvergencePolicy.Next.ANOTHER_ROUND);
            next = narrowing.afterRound(Duration.ofMillis(Long.parseLong(round)).toNanos(), distance, false);
        }
        return next;
    }
}
