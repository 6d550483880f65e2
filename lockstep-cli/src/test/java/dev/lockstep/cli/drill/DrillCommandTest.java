package dev.lockstep.cli.drill;

import static dev.lockstep.drill.Verdict.Kind.INVALID;
import static dev.lockstep.drill.Verdict.Kind.UNKNOWN;
import static dev.lockstep.drill.Verdict.Kind.VALID;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.lockstep.cli.Main;
import dev.lockstep.cli.shared.ExitCode;
import java.util.List;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

class DrillCommandTest {

    private static String command(String line) {
        CommandLine lockstep = Main.commandLine();
        lockstep.parseArgs(("drill " + line).strip().split(" ", -1));
        DrillOptions options = (DrillOptions)
                lockstep.getSubcommands().get("drill").getMixins().get("options");
        return switch (options.workload()) {
            case CLIENT -> options.clientSettings(false).command();
            case SYNC -> options.copySettings().command();
            case DATABASE -> options.databaseSettings().command();
        };
    }

    @Test
    void theWorstVerdictDecidesTheExitCode() {
        assertThat(DrillCommand.exitCode(List.of(VALID, VALID))).isEqualTo(ExitCode.OK);
        assertThat(DrillCommand.exitCode(List.of(VALID, UNKNOWN))).isEqualTo(ExitCode.FAILURE);
        assertThat(DrillCommand.exitCode(List.of(UNKNOWN, INVALID, VALID))).isEqualTo(ExitCode.FINDINGS);
    }

    @Test
    void theCommandThatAReportNamesRunsTheSameDrill() {
        for (String line : List.of(
                "",
                " --demo",
                " --demo --rate 2000",
                " --topology cluster",
                " --topology endpoint",
                " --topology endpoint --endpoint service --seed 7 --duration 20s --faults kill-primary --rate 500",
                " --topology cluster --seed 7 --duration 30s --faults promote-replica,move-slots",
                " --seed 7 --duration 60s",
                " --seed 1 --duration 90s --faults kill-primary,pause-replica",
                " --seed 3 --duration 60s --threads 8 --rate 500 --timeout 250ms --server-bin /bin/redis-server")) {
            assertThat(command(line.strip())).isEqualTo("lockstep drill" + line);
        }
    }

    @Test
    void allFaultsOfTheClientIncludeThePauseOfItsApplication() {
        assertThat(command("--faults all")).contains(",pause-app");
        assertThat(command("--workload database --faults all")).doesNotContain("pause-app");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> command("--workload database --faults pause-app"))
                .withMessage("The fault pause-app requires --workload client");
    }

    @Test
    void theCommandThatAReportOfACopyNamesRunsTheSameDrill() {
        for (String line : List.of(
                " --seed 1 --duration 40s",
                " --source sentinel --target standalone --seed 7 --duration 40s",
                " --target cluster --seed 7 --duration 30s --faults kill-copier,move-source-slots",
                " --seed 7 --duration 40s --faults empty-source,exchange-source",
                " --without-psync events --seed 7 --duration 20s",
                " --without-psync none --seed 7 --duration 20s --rate 500",
                " --seed 3 --duration 60s --rate 300 --keys 5000 --server-bin /bin/redis-server")) {
            assertThat(command("--workload sync" + line)).isEqualTo("lockstep drill --workload sync" + line);
        }
    }

    @Test
    void theCommandThatAReportOfCachesNamesRunsTheSameDrill() {
        for (String line : List.of(
                " --seed 1 --duration 30s",
                " --topology cluster --seed 7 --duration 20s",
                " --seed 7 --duration 20s --database-faults none --pgpool-bin /bin/sh --no-controls",
                " --seed 7 --duration 20s --database-faults restart,switchover --database-bin /bin/sh --database-driver pom.xml",
                " --seed 7 --duration 30s --faults kill-replica,lose-writes",
                " --seed 3 --duration 60s --server-bin /bin/redis-server")) {
            assertThat(command("--workload database" + line)).isEqualTo("lockstep drill --workload database" + line);
        }
    }

    @Test
    void whateverIsDrawnHasASeed() {
        assertThat(command("--duration 2m")).isEqualTo("lockstep drill --seed 1 --duration 120s");
    }

    @Test
    void theDemoRefusesOtherServersAndFaults() {
        for (String other : List.of("--seed 1", "--topology cluster", "--workload sync", "--workload database")) {
            assertThatIllegalArgumentException()
                    .isThrownBy(() -> command("--demo " + other))
                    .withMessageStartingWith("--demo ");
        }
    }
}
