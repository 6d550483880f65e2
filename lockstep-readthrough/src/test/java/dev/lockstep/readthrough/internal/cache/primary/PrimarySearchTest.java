package dev.lockstep.readthrough.internal.cache.primary;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** On H2 no connection looks new, as behind a pooler. */
class PrimarySearchTest {

    private long now;
    private final PrimaryTracker primary = new WritablePrimaryTracker(Dialect.H2, () -> now);
    private final PrimarySearch.Failures failures = new PrimarySearch.Failures(primary);

    private int discarded(ReadOrigin.Kind kind, PrimarySearch.Goal goal, long millisEach) throws SQLException {
        PrimarySearch search = new PrimarySearch(failures, goal);
        for (int count = 0; ; count++) {
            try (Connection connection = DriverManager.getConnection("jdbc:h2:mem:")) {
                if (!search.discardIfWrongServer(connection, new ReadOrigin(kind, kind.name()))) {
                    return count;
                }
            }
            now += TimeUnit.MILLISECONDS.toNanos(millisEach);
        }
    }

    @Test
    void aSearchEndsAfterTwoSecondsButNotBecauseOfOnePause() throws SQLException {
        assertThat(discarded(ReadOrigin.Kind.FORMER_PRIMARY, PrimarySearch.Goal.NO_REPLICA, 50))
                .isEqualTo(41);
        assertThat(discarded(ReadOrigin.Kind.OTHER, PrimarySearch.Goal.NO_REPLICA, 5_000))
                .isEqualTo(16);
    }

    @Test
    void aReplicaThatTheApplicationWantsIsSearchedPastOnlyOnce() throws SQLException {
        primary.classify("the primary", false);
        for (ReadOrigin.Kind kind : new ReadOrigin.Kind[] {ReadOrigin.Kind.OTHER, ReadOrigin.Kind.FORMER_PRIMARY}) {
            assertThat(discarded(kind, PrimarySearch.Goal.NO_UNWANTED_REPLICA, 50))
                    .isPositive();
        }
        assertThat(discarded(ReadOrigin.Kind.OTHER, PrimarySearch.Goal.NO_UNWANTED_REPLICA, 50))
                .isZero();
        assertThat(discarded(ReadOrigin.Kind.FORMER_PRIMARY, PrimarySearch.Goal.NO_UNWANTED_REPLICA, 50))
                .isPositive();
    }
}
