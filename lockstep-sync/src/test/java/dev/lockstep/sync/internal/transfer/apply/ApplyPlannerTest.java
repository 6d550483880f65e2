package dev.lockstep.sync.internal.transfer.apply;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.command.AllowedLosses;
import dev.lockstep.format.internal.command.CommandAdapter;
import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.TargetCapabilities;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.spool.ArrivalTimes;
import dev.lockstep.sync.internal.transfer.target.ExpiryGrace;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ApplyPlannerTest {

    private static final TargetCapabilities CLUSTER = new TargetCapabilities(true, 1);
    private static final TargetCapabilities ONE = new TargetCapabilities(false, 16);

    private static ReplicationUnit unit(int database, RespCommand... commands) {
        int[] databases = new int[commands.length];
        Arrays.fill(databases, database);
        return new ReplicationUnit(100, 900, commands, databases, database, commands.length > 1);
    }

    private static ApplyPlanner planner(TargetCapabilities target) {
        return new ApplyPlanner(
                new CommandAdapter(target, new RdbFormat(10), new AllowedLosses(Set.of(), warning -> {})),
                KeySelection.ALL,
                () -> 1_000_000,
                new ArrivalTimes()::partAt);
    }

    private static List<String> texts(ApplyPlan plan, int slot) {
        return plan.commandsBySlot().getOrDefault(slot, List.of()).stream()
                .map(applied -> applied.database() + " " + applied.args().text(0) + " "
                        + applied.args().text(1))
                .toList();
    }

    @Test
    void onlyTheMessageOfACopySaysThatItContinuesAfterTheRemedy() {
        TargetCapabilities withoutArrays = new TargetCapabilities(false, 16, Set.of(ReplicatedCommand.ARSET));

        assertThatThrownBy(() -> plan(planner(withoutArrays), unit(0, RespCommand.of("ARSET", "a", "0", "v"))))
                .hasMessageEndingWith("pattern that matches the key. Sync then resumes from this offset")
                .isInstanceOfSatisfying(
                        OperatorNeededException.class,
                        e -> assertThat(e.reason()).endsWith("pattern that matches the key"));
    }

    @Test
    void theReasonThatALoadShowsHasNoAdviceForSync() {
        TargetCapabilities target = new TargetCapabilities(true, 1, Set.of(ReplicatedCommand.MOVE));
        for (String command : List.of(
                "SPOP k",
                "LATER.WRITE k",
                "EVAL x 0",
                "SWAPDB 0 1",
                "SORT {a}1 BY w_* STORE {a}2",
                "PFCOUNT a b",
                "MOVE k 1",
                "COPY k k DB 1")) {
            assertThatThrownBy(() -> plan(planner(target), unit(0, RespCommand.of(command.split(" ")))))
                    .hasMessageMatching(".*(new full copy|--way key-by-key).*")
                    .isInstanceOfSatisfying(
                            OperatorNeededException.class,
                            e -> assertThat(e.reason()).doesNotContainPattern("(?i)sync|full copy|--way"));
        }
    }

    @Test
    void aTransactionStaysWholeWhereThereAreNoSlots() {
        ApplyPlan plan = plan(planner(ONE), unit(3, RespCommand.of("INCR", "a"), RespCommand.of("RENAME", "a", "b")));
        assertThat(plan.isSlotLocal()).isTrue();
        assertThat(texts(plan, 0)).containsExactly("3 INCR a", "3 RENAME a");
    }

    @Test
    void whatCrossesSlotsIsAStepOfItsOwnBetweenThoseAroundIt() {
        ApplyPlan plan = plan(
                planner(CLUSTER),
                unit(0, RespCommand.of("INCR", "a"), RespCommand.of("RENAME", "a", "b"), RespCommand.of("INCR", "b")));
        assertThat(plan.steps())
                .extracting(step -> step.getClass().getSimpleName())
                .containsExactly("SlotLocal", "CrossSlot", "SlotLocal");
    }

    @Test
    void whatAnotherCopyKeepsInTheSourceIsNotCopied() {
        String own = MetadataKeys.UNNAMED.checkpointKey(0);
        assertThat(plan(planner(ONE), unit(0, RespCommand.of("HSET", own, "1", "7:9")))
                        .steps())
                .isEmpty();
        assertThat(texts(
                        plan(
                                planner(ONE),
                                unit(0, RespCommand.of("HSET", own, "1", "7:9"), RespCommand.of("INCR", "a"))),
                        0))
                .containsExactly("0 INCR a");
        assertThat(texts(plan(planner(ONE), unit(1, RespCommand.of("HSET", own, "1", "x"))), 0))
                .as("in another database it is data")
                .hasSize(1);
    }

    @Test
    void aClaimThatTheTargetDropsShowsADifferenceOnlyIfTheSourceIsOld() {
        ApplyPlanner planner = planner(ONE);
        ReplicationUnit claim = unit(0, RespCommand.of("XCLAIM", "s", "g", "c", "0", "1-1", "FORCE", "JUSTID"));
        Reply dropped = new Reply.Many(List.of());
        assertThat(plan(planner, claim).commandsBySlot().get(0).get(0).checkReply(dropped))
                .isNull();
        planner.setLegacyXclaim(ApplyPlanner.LegacyXclaim.SOURCE);
        assertThat(plan(planner, claim).commandsBySlot().get(0).get(0).checkReply(dropped))
                .isNotNull();
    }

    @Test
    void aDatabaseThatTheTargetLacksIsRefused() {
        assertThatThrownBy(() -> plan(planner(ONE), unit(16, RespCommand.of("INCR", "a"))))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContainingAll("database 16", "the target has only 16 databases");
        assertThatThrownBy(() -> plan(planner(CLUSTER), unit(1, RespCommand.of("INCR", "a"))))
                .hasMessageContaining("only database 0");
    }

    @Test
    void timesHaveGraceUntilTheCopyIsLive() {
        ApplyPlanner planner = planner(ONE);
        planner.delayExpiry(true);
        ReplicationUnit unit = unit(0, RespCommand.of("PEXPIREAT", "a", "5000"));
        assertThat(plan(planner, unit).commandsBySlot().get(0).get(0).args().number(2))
                .isEqualTo(5000 + ExpiryGrace.GRACE_MILLIS);
        ReplicationUnit never = unit(0, RespCommand.of("PEXPIREAT", "a", String.valueOf(Long.MAX_VALUE)));
        assertThat(plan(planner, never).commandsBySlot().get(0).get(0).args().number(2))
                .isEqualTo(Long.MAX_VALUE);
        planner.delayExpiry(false);
        assertThat(plan(planner, unit).commandsBySlot().get(0).get(0).args().number(2))
                .isEqualTo(5000);
    }

    @Test
    void whatTheCopyKeepsStaysWhenDatabasesChangePlaces() {
        ApplyPlan plan = plan(planner(ONE), unit(0, RespCommand.of("SWAPDB", "0", "2")));
        assertThat(texts(plan, 0).get(0)).isEqualTo("0 SWAPDB 0");
        assertThat(texts(plan, 0))
                .contains(
                        "2 MOVE " + MetadataKeys.UNNAMED.recordsKey(),
                        "2 MOVE " + MetadataKeys.UNNAMED.leaseOwnerKey(),
                        "2 MOVE " + MetadataKeys.UNNAMED.checkpointKey(0))
                .hasSize(7);
        assertThat(texts(plan(planner(ONE), unit(0, RespCommand.of("SWAPDB", "1", "2"))), 0))
                .hasSize(1);
    }

    /** The source does not know the command either. */
    private static ApplyPlan plan(ApplyPlanner planner, ReplicationUnit unit) {
        try {
            return planner.plan(unit, (database, command) -> false);
        } catch (RetryLaterException | InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void whatTheSourceKnowsIsLeftToOthers() throws Exception {
        ReplicationUnit unit = unit(0, RespCommand.of("NOSUCH.COMMAND", "a"), RespCommand.of("INCR", "b"));
        assertThat(texts(planner(ONE).plan(unit, (database, command) -> true), 0))
                .containsExactly("0 INCR b");
    }

    @Test
    void whatIsNotKnownStopsTheCopyInFrontOfIt() {
        assertThatThrownBy(() -> plan(planner(ONE), unit(0, RespCommand.of("NOSUCH.COMMAND", "a"))))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContainingAll("before offset 900", "NOSUCH.COMMAND");
    }
}
