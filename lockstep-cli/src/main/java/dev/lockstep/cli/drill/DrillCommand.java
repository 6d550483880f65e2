package dev.lockstep.cli.drill;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.StopSignal;
import dev.lockstep.drill.Campaign;
import dev.lockstep.drill.CopyReport;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.DatabaseReport;
import dev.lockstep.drill.DatabaseResult;
import dev.lockstep.drill.Drill;
import dev.lockstep.drill.DrillPicture;
import dev.lockstep.drill.DrillResult;
import dev.lockstep.drill.Report;
import dev.lockstep.drill.Verdict;
import dev.lockstep.drill.VerdictTable;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code lockstep drill}: runs a fault-injection test on real servers under load, and prints its verdict. */
@Command(
        name = "drill",
        description = {
            "Starts local servers, injects faults under load, and checks Lockstep's guarantees. Plain Lettuce"
                    + " (MasterReplica with Sentinel) runs on the same servers as a baseline.",
            "",
            "The default schedule is fixed: a replica is killed and restarted, a replica is added, slots are"
                    + " migrated (cluster only), and the primary is killed. With --seed, --duration or --faults,"
                    + " the schedule is random and determined by the seed.",
            "",
            "With --topology endpoint, clients connect through one address that follows the primary, as with a managed"
                    + " service. Guarantees that do not apply to this topology are skipped and listed.",
            "",
            "With --workload sync, the drill copies one deployment to another under write load and repeatedly kills"
                    + " the sync process. It then runs a cut-over and checks that source and target match.",
            "",
            "With --workload database, the drill caches a SQL database in Redis, and injects faults into Redis, the"
                    + " database and the application processes. It checks for stale reads, compares common"
                    + " invalidation patterns, and reports how quickly writers recover."
        },
        footer = {
            "",
            "Exit code 0: VALID, all checks passed.",
            "Exit code 3: INVALID, a check failed; see the report for evidence.",
            "Exit code 1: UNKNOWN, the drill was inconclusive.",
            "",
            "  ${ROOT-COMMAND-NAME} drill --demo",
            "  ${ROOT-COMMAND-NAME} drill",
            "  ${ROOT-COMMAND-NAME} drill --topology cluster",
            "  ${ROOT-COMMAND-NAME} drill --topology endpoint --endpoint azure",
            "  ${ROOT-COMMAND-NAME} drill --seed 7 --duration 2m --faults kill-primary,pause-primary",
            "  ${ROOT-COMMAND-NAME} drill --campaign 20 --out drills",
            "  ${ROOT-COMMAND-NAME} drill --workload sync --source sentinel --target cluster --seed 7",
            "  ${ROOT-COMMAND-NAME} drill --workload sync --without-psync tracking --seed 7",
            "  ${ROOT-COMMAND-NAME} drill --workload database --topology cluster --seed 7"
        })
public final class DrillCommand implements Callable<Integer> {

    /** The output of a drill of any kind: a table and the command line that repeats it, or a JSON object. */
    private record DrillOutput(Verdict verdict, String table, String command, Object json) {}

    @Mixin
    private final DrillOptions options = new DrillOptions();

    @Option(
            names = "--report",
            paramLabel = "FILE",
            description = "Path of the HTML report. Default: ${DEFAULT-VALUE}.",
            order = 20)
    private Path report = Path.of("lockstep-drill.html");

    @Option(
            names = "--picture",
            paramLabel = "FILE",
            description = "Also write the timeline as an SVG image (light and dark themes).",
            order = 20)
    private @Nullable Path picture;

    @Option(
            names = "--campaign",
            paramLabel = "N",
            description = "Run N drills with consecutive seeds, skipping those that already have results in --out.",
            order = 21)
    private @Nullable Integer campaignSize;

    @Option(
            names = "--out",
            paramLabel = "FOLDER",
            description = "Directory for the reports and summary of a campaign. Default: ${DEFAULT-VALUE}.",
            order = 22)
    private Path out = Path.of("lockstep-drills");

    @Mixin
    private final CommonOptions common = CommonOptions.withJson(30, "Print one JSON object instead of the table.");

    @Override
    public Integer call() throws Exception {
        Output output = common.output();
        Callable<ExitCode> task = common.validate(() -> plan(output));
        return StopSignal.run(ExitCode.INTERRUPTED, task);
    }

    /** Validates the options, and returns the task that runs the drill or the campaign. */
    private Callable<ExitCode> plan(Output output) {
        DrillProgress progress = new DrillProgress(output);
        if (campaignSize != null) {
            Campaign plan = planCampaign(campaignSize, progress);
            checkPicture();
            return () -> runCampaign(plan, output);
        }
        Callable<DrillOutput> drill = planDrill(progress);
        checkPicture();
        checkFolder("report", report);
        if (picture != null) {
            checkFolder("picture", picture);
        }
        return () -> print(drill.call(), output);
    }

    private Campaign planCampaign(int count, DrillProgress progress) {
        return switch (options.workload()) {
            case CLIENT -> new Campaign(options.clientSettings(/* isCampaign= */ true), count, out, progress);
            case SYNC -> new Campaign(options.copySettings(), count, out, progress);
            case DATABASE -> new Campaign(options.databaseSettings(), count, out, progress);
        };
    }

    private Callable<DrillOutput> planDrill(DrillProgress progress) {
        return switch (options.workload()) {
            case CLIENT -> {
                Drill<DrillResult> drill = Drill.of(options.clientSettings(/* isCampaign= */ false))
                        .listener(progress);
                yield () -> writeReport(drill.run());
            }
            case SYNC -> {
                Drill<CopyResult> drill = Drill.of(options.copySettings()).listener(progress);
                yield () -> writeReport(drill.run());
            }
            case DATABASE -> {
                Drill<DatabaseResult> drill =
                        Drill.of(options.databaseSettings()).listener(progress);
                yield () -> writeReport(drill.run());
            }
        };
    }

    /** Only a single drill of the client has a picture. */
    private void checkPicture() {
        DrillOptions.Workload workload = options.workload();
        if (picture != null && workload != DrillOptions.Workload.CLIENT) {
            throw new IllegalArgumentException("--picture is not supported with --workload " + workload.id()
                    + "; see the timeline in the HTML report instead");
        }
        if (picture != null && campaignSize != null) {
            throw new IllegalArgumentException(
                    "--picture cannot be combined with --campaign; run a single drill instead");
        }
    }

    private static void checkFolder(String optionName, Path file) {
        Path folder = file.toAbsolutePath().getParent();
        if (folder == null || !Files.isWritable(folder)) {
            throw new IllegalArgumentException("Cannot write the " + optionName + " to " + file
                    + ": the directory does not exist or is not writable; choose another path with --" + optionName);
        }
    }

    private DrillOutput writeReport(DrillResult result) {
        Report.write(result, report);
        if (picture != null) {
            DrillPicture.write(result, picture);
        }
        return new DrillOutput(
                result.verdict(),
                VerdictTable.text(result),
                result.settings().command(),
                DrillFacts.of(result, report));
    }

    private DrillOutput writeReport(CopyResult result) {
        CopyReport.write(result, report);
        return new DrillOutput(
                result.verdict(), result.text(), result.settings().command(), CopyFacts.of(result, report));
    }

    private DrillOutput writeReport(DatabaseResult result) {
        DatabaseReport.write(result, report);
        return new DrillOutput(
                result.verdict(), result.text(), result.settings().command(), DatabaseFacts.of(result, report));
    }

    private ExitCode print(DrillOutput drill, Output output) {
        output.result(drill.json(), stdout -> {
            stdout.text("\n" + drill.table());
            stdout.line("\nReport: " + report.toAbsolutePath().toUri());
            if (picture != null) {
                stdout.line("Picture: " + picture.toAbsolutePath().toUri());
            }
            stdout.line("Rerun:  " + drill.command().replace("lockstep drill", Output.commandName() + " drill"));
        });
        return exitCode(List.of(drill.verdict().kind()));
    }

    private ExitCode runCampaign(Campaign plan, Output output) throws InterruptedException {
        List<Campaign.Entry> entries = plan.run();
        output.result(new DrillFacts.CampaignFacts(1, out.toString(), entries), stdout -> {
            stdout.text("\n" + Campaign.summary(entries));
            stdout.line("Reports: " + out.toAbsolutePath().toUri());
        });
        return exitCode(entries.stream().map(Campaign.Entry::verdict).toList());
    }

    static ExitCode exitCode(List<Verdict.Kind> verdicts) {
        if (verdicts.contains(Verdict.Kind.INVALID)) {
            return ExitCode.FINDINGS;
        }
        return verdicts.contains(Verdict.Kind.UNKNOWN) ? ExitCode.FAILURE : ExitCode.OK;
    }
}
