package dev.lockstep.readthrough.internal.primary;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.jdbc.Database;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** On H2 no connection looks new, as behind a pooler. */
class PrimarySearchTest {

    private long now;
    private final KnownPrimary primary = new WritablePrimary(Database.H2, () -> now);
    private final PrimarySearch.Failures failures = new PrimarySearch.Failures(primary);

    private int discarded(Origin.Kind kind, PrimarySearch.Goal goal, long millisEach) throws SQLException {
        PrimarySearch search = new PrimarySearch(failures, goal);
        for (int count = 0; ; count++) {
            try (Connection connection = DriverManager.getConnection("jdbc:h2:mem:")) {
                if (!search.discards(connection, new Origin(kind, kind.name()))) {
                    return count;
                }
            }
            now += TimeUnit.MILLISECONDS.toNanos(millisEach);
        }
    }

    @Test
    void aSearchEndsAfterTwoSecondsButNotBecauseOfOnePause() throws SQLException {
        assertThat(discarded(Origin.Kind.FORMER, PrimarySearch.Goal.NO_REPLICA, 50))
                .isEqualTo(41);
        assertThat(discarded(Origin.Kind.OTHER, PrimarySearch.Goal.NO_REPLICA, 5_000))
                .isEqualTo(16);
    }

    @Test
    void aReplicaThatTheApplicationWantsIsSearchedPastOnlyOnce() throws SQLException {
        primary.judge("the primary", false);
        for (Origin.Kind kind : new Origin.Kind[] {Origin.Kind.OTHER, Origin.Kind.FORMER}) {
            assertThat(discarded(kind, PrimarySearch.Goal.NO_UNWANTED_REPLICA, 50))
                    .isPositive();
        }
        assertThat(discarded(Origin.Kind.OTHER, PrimarySearch.Goal.NO_UNWANTED_REPLICA, 50))
                .isZero();
        assertThat(discarded(Origin.Kind.FORMER, PrimarySearch.Goal.NO_UNWANTED_REPLICA, 50))
                .isPositive();
    }
}
