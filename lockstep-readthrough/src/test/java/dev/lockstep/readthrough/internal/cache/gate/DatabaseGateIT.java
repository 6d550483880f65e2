package dev.lockstep.readthrough.internal.cache.gate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.TestDatabase;
import dev.lockstep.readthrough.internal.cache.protocol.GateSnapshot;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.GateText;
import dev.lockstep.readthrough.internal.cache.protocol.RunningFormat;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.Topology;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the gate of a process does when Redis has another history, in a database that is real. */
class DatabaseGateIT {

    private static final AtomicInteger NUMBER = new AtomicInteger();

    private final TestDatabase database = TestDatabase.h2();
    private final HikariDataSource pool = database.pool(6);
    private volatile Topology redis = redis("a".repeat(40), "0".repeat(40));

    @AfterEach
    void close() {
        pool.close();
    }

    private static Topology redis(String replicationId, String parent) {
        ReplicationInfo reported =
                ReplicationInfo.parse("role:master\r\nmaster_replid:" + replicationId + "\r\nmaster_replid2:" + parent
                        + "\r\nmaster_repl_offset:1000\r\nsecond_repl_offset:900\r\nconnected_slaves:0\r\n");
        Node primary = new Node(new NodeAddress("localhost", 1), "run", reported, true, null, "redis 7.0.15", true);
        return new Topology(1, List.of(new Shard("one", List.of(SlotRange.ALL), 1, primary, List.of())));
    }

    private DatabaseGate gate() throws Exception {
        return new DatabaseGate(pool, () -> redis, System::nanoTime, () -> "n" + NUMBER.incrementAndGet());
    }

    @Test
    void theFirstProcessNamesWhatRedisHasAndOthersFindIt() throws Exception {
        try (DatabaseGate one = gate();
                DatabaseGate other = gate()) {
            GateState state = one.lastKnownState();
            assertThat(state.epochAt(0).replicationId()).isEqualTo("a".repeat(40));
            assertThat(other.lastKnownState()).isEqualTo(state);
        }
    }

    @Test
    void aPromotedReplicaIsNamedSoonUnderANewNumber() throws Exception {
        try (DatabaseGate one = gate();
                DatabaseGate other = gate()) {
            String number = one.lastKnownState().epochAt(0).epochId();
            redis = redis("b".repeat(40), "a".repeat(40));
            one.pollFaster();
            await().until(() -> one.lastKnownState().epochAt(0).replicationId().equals("b".repeat(40)));
            await().until(() -> other.lastKnownState().equals(one.lastKnownState()));
            assertThat(one.lastKnownState().epochAt(0).epochId()).isNotEqualTo(number);
        }
    }

    @Test
    void aClosedGateIsOpenedAgainAndMakesNobodyWaitThen() throws Exception {
        try (DatabaseGate gate = gate()) {
            GateSnapshot closed = gate.closeSlots(List.of(5));
            assertThat(closed.state().epochAt(0).isClosed()).isTrue();
            assertThat(gate.closeSlots(List.of(5)).state())
                    .as("is closed already")
                    .isEqualTo(closed.state());
            await().until(() -> !gate.lastKnownState().epochAt(0).isClosed());
            assertThat(gate.readFresh().knownSinceNanos(0)).isEqualTo(closed.knownSinceNanos(0));
        }
    }

    @Test
    void aWriterThatWaitsForTheRowWarnsOnce() throws Exception {
        String writer = Thread.currentThread().getName();
        try (LogLines log = new LogLines(DatabaseGate.class.getName());
                DatabaseGate gate = gate();
                var holder = database.open()) {
            holder.setAutoCommit(false);
            holder.createStatement().execute("select state from lockstep_gate for update");

            assertThatThrownBy(() -> gate.closeSlots(List.of(5)))
                    .hasMessageContaining("an open transaction has locked its row");

            assertThat(log.events())
                    .filteredOn(event -> event.getThreadName().equals(writer))
                    .hasSize(1);
        }
    }

    /** Others opened the gate and closed it again while this process was cut off. Their readers may still trust the open one. */
    @Test
    void writersWaitAgainIfTheGateMayHaveBeenOpenMeanwhile() throws Exception {
        AtomicLong clock = new AtomicLong();
        try (DatabaseGate gate =
                new DatabaseGate(pool, () -> redis, clock::get, () -> "n" + NUMBER.incrementAndGet())) {
            String closed = gate.closeSlots(List.of(5)).state().epochAt(0).epochId();
            clock.set(GateSnapshot.VALIDITY_NANOS);
            database.run("update lockstep_gate set version = version + 2, state = replace(state, ':" + closed
                    + ":', ':again:')");

            assertThat(gate.readFresh().state().epochAt(0).epochId()).isEqualTo("again");
            assertThat(gate.readFresh().knownSinceNanos(0)).isEqualTo(GateSnapshot.VALIDITY_NANOS);
        }
    }

    private DatabaseGate gateOfFormat(int format, AtomicLong clock) throws Exception {
        return new DatabaseGate(pool, () -> redis, clock::get, () -> "n" + NUMBER.incrementAndGet(), format);
    }

    private static boolean isClosed(DatabaseGate gate) throws Exception {
        return gate.readFresh().state().epochAt(0).isClosed();
    }

    /** Lets two seconds pass, and waits until the gate has renewed its format. */
    private static void awaitRenewal(DatabaseGate gate, int format, AtomicLong clock) throws Exception {
        RunningFormat before = gate.readFresh().state().formats().get(format - 1);
        clock.addAndGet(TimeUnit.SECONDS.toNanos(2));
        await().until(() -> !gate.readFresh().state().formats().contains(before));
    }

    @Test
    void nobodyCachesWhileProcessesOfTwoFormatsRun() throws Exception {
        AtomicLong clock = new AtomicLong();
        try (LogLines log = new LogLines(DatabaseGate.class.getName());
                DatabaseGate newer = gateOfFormat(2, clock)) {
            String epochId = newer.lastKnownState().epochAt(0).epochId();
            try (DatabaseGate older = gateOfFormat(1, clock)) {
                while (clock.get() < 2 * FormatRoster.SILENCE_NANOS) {
                    assertThat(List.of(isClosed(older), isClosed(newer))).containsOnly(true);
                    awaitRenewal(older, 1, clock);
                }
                assertThat(log.lines())
                        .anyMatch(line -> line.contains("formats [1, 2]") && line.contains("has format 1"))
                        .anyMatch(line -> line.contains("formats [1, 2]") && line.contains("has format 2"));
            }

            newer.readFresh();
            clock.addAndGet(FormatRoster.SILENCE_NANOS);

            await().until(() -> !isClosed(newer));
            assertThat(newer.lastKnownState().epochAt(0).epochId()).isNotEqualTo(epochId);
        }
    }

    @Test
    void cachingResumesOnlyAfterTheLastTransactionOfTheOtherFormat() throws Exception {
        AtomicLong clock = new AtomicLong();
        try (var writer = database.open()) {
            writer.setAutoCommit(false);
            try (DatabaseGate older = gateOfFormat(1, clock)) {
                older.locks().acquire(writer, BitSet.valueOf(new long[] {0b100}));
            }
            try (DatabaseGate newer = gateOfFormat(2, clock)) {
                while (clock.get() < 2 * FormatRoster.SILENCE_NANOS) {
                    awaitRenewal(newer, 2, clock);
                    assertThat(isClosed(newer)).isTrue();
                }

                assertThat(newer.lastKnownState().formats().getFirst().isLeaving())
                        .isTrue();

                writer.commit();

                await().until(() -> !isClosed(newer));
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"0:theirs:aa near9002:x:0", "0:theirs: near9001:y:1 near9002:x:0"})
    void aWriterWhoseFormatIsRemovedOrLeavingJoinsBeforeItCommits(String text) throws Exception {
        try (DatabaseGate gate = gate()) {
            database.run("update lockstep_gate set version = 5, state = '" + text + "'");

            GateState state = gate.rejoinIfRemoved(GateSnapshot.first(GateText.parse(text), 5, 0, 0))
                    .state();

            assertThat(state.epochAt(0).isClosed()).isTrue();
            assertThat(state.epochAt(0).epochId()).isNotEqualTo("theirs");
            assertThat(state.formats()).hasSize(2).noneMatch(RunningFormat::isLeaving);
        }
    }

    @Test
    void locksThatAWriterHasAreNotFree() throws Exception {
        BitSet locks = BitSet.valueOf(new long[] {0b1101});
        try (DatabaseGate gate = gate();
                var writer = database.open()) {
            assertThat(gate.findFreeLocks(locks)).isEqualTo(locks);
            writer.setAutoCommit(false);
            gate.locks().acquire(writer, BitSet.valueOf(new long[] {0b100}));
            assertThat(gate.findFreeLocks(locks)).isEqualTo(BitSet.valueOf(new long[] {0b1001}));
            writer.commit();
            assertThat(gate.findFreeLocks(locks)).isEqualTo(locks);
        }
    }

    @Test
    void withoutTheDatabaseNothingCounts() throws Exception {
        DatabaseGate gate = gate();
        assertThat(gate.currentState()).isNotNull();
        gate.close();
        await().until(() -> gate.currentState() == null);
        assertThat(gate.findFreeLocks(BitSet.valueOf(new long[] {1})).isEmpty()).isTrue();
        assertThatThrownBy(gate::readFresh).hasMessageContaining("closed");
        assertThat(pool.getHikariPoolMXBean().getActiveConnections()).isZero();
    }

    @Test
    void aDatabaseWithoutTheTablesIsRefusedAndKeepsNoConnection() {
        database.run("drop table lockstep_gate");
        assertThatThrownBy(this::gate).isInstanceOf(DatabaseException.class).hasMessageContaining("Run the migration");
        assertThat(pool.getHikariPoolMXBean().getActiveConnections()).isZero();
    }
}
