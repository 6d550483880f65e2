package dev.lockstep.drill.internal.copy;

import static dev.lockstep.drill.CopyDrillSettings.Kind.CLUSTER;
import static dev.lockstep.drill.CopyDrillSettings.Kind.SENTINEL;
import static dev.lockstep.drill.CopyDrillSettings.Kind.STANDALONE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.CopyFault;
import dev.lockstep.drill.internal.copy.CopyPlan.InjectionPhase;
import dev.lockstep.drill.internal.copy.CopyPlan.PlannedFault;
import dev.lockstep.drill.internal.faults.ScheduleText;
import java.time.Duration;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class CopyPlanTest {

    private static CopyPlan plan(long seed, CopyFault... faults) {
        return CopyPlan.of(CopyDrillSettings.random(seed).withFaults(EnumSet.copyOf(List.of(faults))));
    }

    @Test
    void isTheSameForTheSameSeedOnly() {
        assertThat(CopyPlan.of(CopyDrillSettings.random(7))).isEqualTo(CopyPlan.of(CopyDrillSettings.random(7)));
        assertThat(CopyPlan.of(CopyDrillSettings.random(7))).isNotEqualTo(CopyPlan.of(CopyDrillSettings.random(8)));
    }

    /** Reports name commands with seeds only. */
    @Test
    void whatASeedDoesWithTheUsualFaultsDoesNotChange() {
        CopyPlan plan = CopyPlan.of(CopyDrillSettings.random(7));
        assertThat(plan.source()).isEqualTo(SENTINEL);
        assertThat(plan.target()).isEqualTo(STANDALONE);
        assertThat(plan.faults())
                .extracting(strike -> strike.fault().id() + " " + strike.phase() + " " + strike.selector())
                .containsExactly(
                        "freeze-target LIVE 569",
                        "kill-source LIVE 339",
                        "cut-copier LIVE 639",
                        "freeze-source LIVE 787");
    }

    @Test
    void whatManySeedsDoWithTheUsualFaultsDoesNotChange() {
        assertThat(ScheduleText.checksum(seed -> text(CopyPlan.of(CopyDrillSettings.random(seed)))))
                .as(ScheduleText.WHY_PINNED)
                .isEqualTo(33422489);
    }

    @Test
    void twentySeedsHaveEachPairOfDistances() {
        assertThat(LongStream.rangeClosed(1, 20)
                        .mapToObj(seed ->
                                CopyPlan.of(CopyDrillSettings.random(seed)).distances())
                        .map(both ->
                                both.source().toMillis() + "/" + both.target().toMillis()))
                .as(ScheduleText.WHY_PINNED)
                .containsExactly(
                        "30/30", "150/0", "0/150", "0/150", "0/0", "30/150", "0/30", "30/0", "0/0", "30/0", "30/150",
                        "30/0", "30/30", "150/0", "150/150", "0/150", "150/30", "150/30", "0/30", "150/150");
    }

    private static List<String> text(CopyPlan plan) {
        return plan.faults().stream()
                .map(strike -> plan.source() + " " + plan.target() + " " + strike.fault() + " " + strike.phase() + " "
                        + strike.duration() + " " + strike.selector())
                .toList();
    }

    @Test
    void killsTheCopierHalfOfTheTimeInTheFullCopyAndThereFirst() {
        for (long seed = 0; seed < 50; seed++) {
            assertThat(plan(seed, CopyFault.KILL_COPIER).faults())
                    .extracting(PlannedFault::phase)
                    .containsExactly(
                            InjectionPhase.FULL_COPY,
                            InjectionPhase.FULL_COPY,
                            InjectionPhase.LIVE,
                            InjectionPhase.LIVE);
        }
    }

    @Test
    void drawsEveryKindAndEveryFault() {
        Set<CopyDrillSettings.Kind> sources = new HashSet<>();
        Set<CopyDrillSettings.Kind> targets = new HashSet<>();
        Set<CopyFault> faults = new HashSet<>();
        for (long seed = 0; seed < 200; seed++) {
            CopyPlan plan = CopyPlan.of(CopyDrillSettings.random(seed));
            sources.add(plan.source());
            targets.add(plan.target());
            plan.faults().forEach(strike -> {
                faults.add(strike.fault());
                assertThat(strike.fault().appliesTo(plan.source(), plan.target()))
                        .isTrue();
            });
        }
        assertThat(sources).containsExactlyInAnyOrder(CopyDrillSettings.Kind.values());
        assertThat(targets).containsExactlyInAnyOrder(CopyDrillSettings.Kind.values());
        assertThat(faults).containsExactlyInAnyOrderElementsOf(CopyFault.parse("usual"));
    }

    @Test
    void drawsDeploymentsToWhichTheFaultCanBeDone() {
        for (long seed = 0; seed < 50; seed++) {
            assertThat(plan(seed, CopyFault.MOVE_TARGET_SLOTS).target()).isEqualTo(CLUSTER);
            assertThat(plan(seed, CopyFault.MOVE_SOURCE_SLOTS).source()).isEqualTo(CLUSTER);
            assertThat(plan(seed, CopyFault.LOSE_SOURCE).source()).isNotEqualTo(STANDALONE);
            assertThat(plan(seed, CopyFault.KILL_SOURCE).source()).isNotEqualTo(STANDALONE);
            assertThat(plan(seed, CopyFault.KILL_TARGET).target()).isNotEqualTo(STANDALONE);
        }
    }

    @Test
    void takesTheDeploymentsThatAreGiven() {
        CopyPlan plan = CopyPlan.of(CopyDrillSettings.random(7).between(SENTINEL, STANDALONE));
        assertThat(plan.source()).isEqualTo(SENTINEL);
        assertThat(plan.target()).isEqualTo(STANDALONE);
    }

    @Test
    void movesSlotsOnlyOnceTheTargetFollows() {
        for (long seed = 0; seed < 50; seed++) {
            assertThat(plan(seed, CopyFault.MOVE_TARGET_SLOTS, CopyFault.MOVE_SOURCE_SLOTS)
                            .faults())
                    .extracting(PlannedFault::phase)
                    .containsOnly(InjectionPhase.LIVE);
        }
    }

    @Test
    void emptiesASourceOnlyOnceTheTargetFollows() {
        for (long seed = 0; seed < 50; seed++) {
            assertThat(plan(seed, CopyFault.EMPTY_SOURCE).faults())
                    .extracting(PlannedFault::phase)
                    .containsOnly(InjectionPhase.LIVE);
        }
    }

    @Test
    void exchangesASourceForAnyToWhichTheRestCanBeDone() {
        Set<CopyDrillSettings.Kind> others = new HashSet<>();
        for (long seed = 0; seed < 200; seed++) {
            CopyPlan plan = CopyPlan.of(CopyDrillSettings.random(seed).withFaults(CopyFault.parse("all")));
            for (int i = 0; i < plan.faults().size(); i++) {
                PlannedFault strike = plan.faults().get(i);
                if (strike.fault() == CopyFault.EXCHANGE_SOURCE) {
                    CopyDrillSettings.Kind next = plan.sourceAfter(strike);
                    others.add(next);
                    assertThat(plan.faults().subList(i, plan.faults().size()))
                            .allMatch(later -> later.fault().appliesTo(next, plan.target()));
                }
            }
        }
        assertThat(others).containsExactlyInAnyOrder(CopyDrillSettings.Kind.values());
    }

    @Test
    void theUsualFaultsCanBeNamedTogether() {
        Set<CopyFault> usual = CopyDrillSettings.random(1).faults();
        assertThat(CopyFault.parse("usual")).isEqualTo(usual);
        assertThat(CopyFault.parse("usual, empty-source,exchange-source"))
                .hasSize(usual.size() + 2)
                .containsAll(usual)
                .contains(CopyFault.EMPTY_SOURCE, CopyFault.EXCHANGE_SOURCE)
                .isSubsetOf(CopyFault.parse("all"));
    }

    @Test
    void refusesFaultsThatCannotBe() {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> CopyDrillSettings.random(1)
                        .withFaults(EnumSet.of(CopyFault.MOVE_TARGET_SLOTS))
                        .between(null, STANDALONE))
                .withMessage("The fault move-target-slots is not supported for a sync from any topology to standalone");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> CopyFault.parse("kill-copier,earthquake"))
                .withMessageContaining(
                        "Unknown fault 'earthquake' for a sync drill. Valid faults: all, usual, kill-copier,")
                .withMessageContaining("move-source-slots");
    }

    @Test
    void everyDrillOfMembersHasEveryFaultAndStrikesEveryMember() {
        for (long seed = 1; seed <= 20; seed++) {
            CopyDrillSettings settings =
                    CopyDrillSettings.random(seed).withMembers(3).withDuration(Duration.ofSeconds(20));
            CopyPlan plan = CopyPlan.of(settings);
            assertThat(plan.faults().stream().map(strike -> strike.fault().id()))
                    .containsOnly(
                            "kill-member",
                            "replace-member",
                            "freeze-member",
                            "supersede-member",
                            "kill-source",
                            "kill-target",
                            "move-source-slots");
            assertThat(plan.tracks()).hasSize(4);
            assertThat(settings.command()).contains("--members 3");
        }
    }
}
