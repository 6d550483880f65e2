package dev.lockstep.drill.internal.database;

import static org.assertj.core.api.Assertions.assertThat;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.drill.CacheResult;
import dev.lockstep.drill.DatabaseDrillSettings;
import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DatabaseOutage;
import dev.lockstep.drill.DatabaseResult;
import dev.lockstep.drill.DatabaseSetup;
import dev.lockstep.drill.Disagreement;
import dev.lockstep.drill.Drill;
import dev.lockstep.drill.DrillFixtures;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.PodFault;
import dev.lockstep.drill.Verdict;
import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.readthrough.Agreement;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** That a drill of caches finds Lockstep's true, and those that are not. */
@Tag("long")
@Execution(ExecutionMode.SAME_THREAD) // each drill keeps two cores busy
class DatabaseDrillIT {

    private static DatabaseDrillSettings brief() {
        return DatabaseDrillSettings.random(DrillSettings.Topology.SENTINEL, 3)
                .withDuration(Duration.ofSeconds(10))
                .withFaults(EnumSet.of(FaultKind.LOSE_WRITES))
                .withServerBin(DrillFixtures.serverBin());
    }

    @Test
    void findsLockstepValidWhileTheUsualWayIsNot() throws InterruptedException {
        DatabaseResult result = Drill.of(brief()).run();

        // The reasons come first, because a summary of failures may keep only the beginning of a message.
        assertThat(result.verdict())
                .as("%s%n%s", result.verdict(), result.text())
                .isEqualTo(new Verdict(Verdict.Kind.VALID, List.of()));
        assertThat(result.caches())
                .filteredOn(CacheResult::isControl)
                .as(result.text())
                .hasSize(2)
                .anyMatch(cache -> cache.verdict().kind() == Verdict.Kind.INVALID);
        assertThat(result.failovers()).isPositive();
        assertThat(result.outages())
                .extracting(DatabaseOutage::kind)
                .contains(DatabaseFault.END_CONNECTIONS, DatabaseFault.RESTART, DatabaseFault.SWITCHOVER);
        assertThat(result.podFaults())
                .extracting(PodFault::kind)
                .contains(
                        DatabaseFault.STALE_ADDRESS,
                        DatabaseFault.STOP_POD,
                        DatabaseFault.CUT_POD_REDIS,
                        DatabaseFault.CUT_POD_DATABASE);
    }

    /** Tells the cache of a transaction that has been committed already. */
    private static final class Late extends ReadThroughAdapter {
        private final DataSource unpooled;

        Late(ProcessSetup place) throws SQLException {
            super(place, Agreement.NEVER_OLDER);
            unpooled = ((HikariDataSource) place.pool()).getDataSource();
        }

        @Override
        public void beforeCommit(Connection transaction, ChangedRows changed) {}

        @Override
        public void afterCommit(ChangedRows changed) throws Exception {
            try (Connection another = unpooled.getConnection()) {
                another.setAutoCommit(false);
                super.beforeCommit(another, changed);
                another.commit();
            }
        }
    }

    @Test
    @Tag("full")
    void findsACacheThatIsToldTooLate() throws InterruptedException {
        CacheUnderTest late =
                new CacheUnderTest("told too late", CacheUnderTest.Promise.SINCE_COMMIT, false, List.of(), Late::new);

        DatabaseResult result = DrillRunner.run(
                new DatabaseScenario(brief().withDatabase(DatabaseSetup.USUAL.withFaults(Set.of())), List.of(late)),
                new DrillListener() {});

        assertThat(result.verdict().kind()).as(result.text()).isEqualTo(Verdict.Kind.INVALID);
        assertThat(result.caches().get(0).findings())
                .anyMatch(finding -> finding.what() == Disagreement.OLD_READ
                        && !finding.found().isEmpty());
    }

    /** Refuses every transaction from the thirtieth on, which is after the warm-up and before the faults are over. */
    private static final class Jammed extends ReadThroughAdapter {
        private final AtomicInteger transactions = new AtomicInteger();

        Jammed(ProcessSetup place) throws SQLException {
            super(place, Agreement.NEVER_OLDER);
        }

        @Override
        public void beforeCommit(Connection transaction, ChangedRows changed) throws Exception {
            if (transactions.incrementAndGet() >= 30) {
                throw new SQLException("Jammed");
            }
            super.beforeCommit(transaction, changed);
        }
    }

    @Test
    @Tag("full")
    void findsWritersThatDoNotComeBack() throws InterruptedException {
        CacheUnderTest jammed =
                new CacheUnderTest("jammed", CacheUnderTest.Promise.SINCE_COMMIT, false, List.of(), Jammed::new);

        DatabaseResult result = DrillRunner.run(
                new DatabaseScenario(brief().withDatabase(DatabaseSetup.USUAL.withFaults(Set.of())), List.of(jammed)),
                new DrillListener() {});

        assertThat(result.verdict().kind()).as(result.text()).isEqualTo(Verdict.Kind.INVALID);
        assertThat(result.verdict().reasons())
                .singleElement()
                .asString()
                .startsWith("jammed: 12 writers did not recover");
    }
}
