package dev.lockstep.sync.internal.apply;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.sync.internal.command.AllowedLosses;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.TargetFit;
import dev.lockstep.sync.internal.command.TargetShape;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.sink.ExpiryGrace;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.spool.ArrivalTimes;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class PlannerTest {

    private static final TargetShape CLUSTER = new TargetShape(true, 1);
    private static final TargetShape ONE = new TargetShape(false, 16);

    private static Unit unit(int database, CommandWords... commands) {
        int[] databases = new int[commands.length];
        Arrays.fill(databases, database);
        return new Unit(100, 900, commands, databases, database, commands.length > 1);
    }

    private static Planner planner(TargetShape target) {
        return new Planner(
                new TargetFit(target, new RdbFormat(10), new AllowedLosses(Set.of(), warning -> {})),
                Selection.ALL,
                () -> 1_000_000,
                new ArrivalTimes());
    }

    private static List<String> texts(Plan plan, int slot) {
        return plan.local().getOrDefault(slot, List.of()).stream()
                .map(applied -> applied.database() + " " + applied.words().text(0) + " "
                        + applied.words().text(1))
                .toList();
    }

    @Test
    void onlyTheMessageOfACopySaysThatItContinuesAfterTheRemedy() {
        TargetShape withoutArrays = new TargetShape(false, 16, Set.of(ReplicatedCommand.ARSET));

        assertThatThrownBy(() -> plan(planner(withoutArrays), unit(0, CommandWords.of("ARSET", "a", "0", "v"))))
                .hasMessageEndingWith("a pattern for the key. The copy then continues from here")
                .isInstanceOfSatisfying(
                        OperatorNeededException.class,
                        e -> assertThat(e.reason()).endsWith("a pattern for the key"));
    }

    @Test
    void aTransactionStaysWholeWhereThereAreNoSlots() {
        Plan plan = plan(planner(ONE), unit(3, CommandWords.of("INCR", "a"), CommandWords.of("RENAME", "a", "b")));
        assertThat(plan.isLocal()).isTrue();
        assertThat(texts(plan, 0)).containsExactly("3 INCR a", "3 RENAME a");
    }

    @Test
    void whatCrossesSlotsIsAStepOfItsOwnBetweenThoseAroundIt() {
        Plan plan = plan(
                planner(CLUSTER),
                unit(
                        0,
                        CommandWords.of("INCR", "a"),
                        CommandWords.of("RENAME", "a", "b"),
                        CommandWords.of("INCR", "b")));
        assertThat(plan.steps())
                .extracting(step -> step.getClass().getSimpleName())
                .containsExactly("Local", "Crossing", "Local");
    }

    @Test
    void whatAnotherCopyKeepsInTheSourceIsNotCopied() {
        String own = OwnKeys.UNNAMED.checkpoints(0);
        assertThat(plan(planner(ONE), unit(0, CommandWords.of("HSET", own, "1", "7:9")))
                        .steps())
                .isEmpty();
        assertThat(texts(
                        plan(
                                planner(ONE),
                                unit(0, CommandWords.of("HSET", own, "1", "7:9"), CommandWords.of("INCR", "a"))),
                        0))
                .containsExactly("0 INCR a");
        assertThat(texts(plan(planner(ONE), unit(1, CommandWords.of("HSET", own, "1", "x"))), 0))
                .as("in another database it is data")
                .hasSize(1);
    }

    @Test
    void aClaimThatTheTargetDropsShowsADifferenceOnlyIfTheSourceIsOld() {
        Planner planner = planner(ONE);
        Unit claim = unit(0, CommandWords.of("XCLAIM", "s", "g", "c", "0", "1-1", "FORCE", "JUSTID"));
        Reply dropped = new Reply.Many(List.of());
        assertThat(plan(planner, claim).local().get(0).get(0).mismatch(dropped)).isNull();
        planner.expectClaimsOfDeletedEntries();
        assertThat(plan(planner, claim).local().get(0).get(0).mismatch(dropped)).isNotNull();
    }

    @Test
    void aDatabaseThatTheTargetLacksIsRefused() {
        assertThatThrownBy(() -> plan(planner(ONE), unit(16, CommandWords.of("INCR", "a"))))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContainingAll("database 16", "the target has 16");
        assertThatThrownBy(() -> plan(planner(CLUSTER), unit(1, CommandWords.of("INCR", "a"))))
                .hasMessageContaining("database 0 only");
    }

    @Test
    void timesHaveGraceUntilTheCopyIsLive() {
        Planner planner = planner(ONE);
        planner.delayExpiry(true);
        Unit unit = unit(0, CommandWords.of("PEXPIREAT", "a", "5000"));
        assertThat(plan(planner, unit).local().get(0).get(0).words().number(2)).isEqualTo(5000 + ExpiryGrace.GRACE);
        planner.delayExpiry(false);
        assertThat(plan(planner, unit).local().get(0).get(0).words().number(2)).isEqualTo(5000);
    }

    @Test
    void whatTheCopyKeepsStaysWhenDatabasesChangePlaces() {
        Plan plan = plan(planner(ONE), unit(0, CommandWords.of("SWAPDB", "0", "2")));
        assertThat(texts(plan, 0).get(0)).isEqualTo("0 SWAPDB 0");
        assertThat(texts(plan, 0))
                .contains(
                        "2 MOVE " + OwnKeys.UNNAMED.records(),
                        "2 MOVE " + OwnKeys.UNNAMED.owner(),
                        "2 MOVE " + OwnKeys.UNNAMED.checkpoints(0))
                .hasSize(7);
        assertThat(texts(plan(planner(ONE), unit(0, CommandWords.of("SWAPDB", "1", "2"))), 0))
                .hasSize(1);
    }

    /** The source does not know the command either. */
    private static Plan plan(Planner planner, Unit unit) {
        try {
            return planner.plan(unit, (database, command) -> false);
        } catch (RetryLaterException | InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void whatTheSourceKnowsIsLeftToOthers() throws Exception {
        Unit unit = unit(0, CommandWords.of("NOSUCH.COMMAND", "a"), CommandWords.of("INCR", "b"));
        assertThat(texts(planner(ONE).plan(unit, (database, command) -> true), 0))
                .containsExactly("0 INCR b");
    }

    @Test
    void whatIsNotKnownStopsTheCopyInFrontOfIt() {
        assertThatThrownBy(() -> plan(planner(ONE), unit(0, CommandWords.of("NOSUCH.COMMAND", "a"))))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContainingAll("before offset 900", "NOSUCH.COMMAND");
    }
}
