package dev.lockstep.cli.drill;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.StopSignal;
import dev.lockstep.drill.Campaign;
import dev.lockstep.drill.CopyDrill;
import dev.lockstep.drill.CopyReport;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.DatabaseDrill;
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

/**
 * {@code lockstep drill}: runs a fault-injection test on real servers under load, and prints its verdict. A campaign is a series of drills
 * with consecutive seeds.
 */
@Command(
        name = "drill",
        description = {
            "Starts servers, kills some of them under load, and checks whether Lockstep kept its"
                    + " promises. Plain Lettuce runs on the same servers as a control; with Sentinel, that is its MasterReplica.",
            "",
            "Without --seed, --duration or --faults the faults are always the same: a replica dies and returns, another one"
                    + " joins, in a cluster slots move, and the primary is killed. With one of these options the faults"
                    + " are drawn from the seed.",
            "",
            "With --topology endpoint the clients get only an address, which follows the primary as that of a managed service"
                    + " does. The drill judges the promises that Lockstep makes there, and names the others.",
            "",
            "With --workload sync it copies one deployment to another while the source is written to. It kills the copying"
                    + " process again and again. At the end it orders a cut-over, and checks that both are equal.",
            "",
            "With --workload database it starts a database, too, with caches in front of it. It checks whether a read ever gets"
                    + " an older value than the database had, and shows what the usual ways to evict do meanwhile. The database and the"
                    + " application's processes fail, too. Writers must come back, and the report says how soon they did."
        },
        footer = {
            "",
            "Exit code 0: VALID, every promise was kept, or the copy is equal, or the caches were as promised.",
            "Exit code 3: INVALID, with evidence in the report.",
            "Exit code 1: UNKNOWN.",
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
            description = "Where to write the report, one HTML page; default ${DEFAULT-VALUE}.",
            order = 20)
    private Path report = Path.of("lockstep-drill.html");

    @Option(
            names = "--picture",
            paramLabel = "FILE",
            description =
                    "Also draw the drill as an SVG picture, light and dark, for a README or an incident's record.",
            order = 20)
    private @Nullable Path picture;

    @Option(
            names = "--campaign",
            paramLabel = "N",
            description = "Run N drills with consecutive seeds. Those whose results are in --out already are left out.",
            order = 21)
    private @Nullable Integer campaignSize;

    @Option(
            names = "--out",
            paramLabel = "FOLDER",
            description = "Where a campaign writes its reports and summary; default ${DEFAULT-VALUE}.",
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
            // True: this is a campaign, whose faults are always drawn from the seed.
            case CLIENT -> new Campaign(options.clientSettings(true), count, out, progress);
            case SYNC -> new Campaign(options.copySettings(), count, out, progress);
            case DATABASE -> new Campaign(options.databaseSettings(), count, out, progress);
        };
    }

    private Callable<DrillOutput> planDrill(DrillProgress progress) {
        return switch (options.workload()) {
            case CLIENT -> {
                Drill drill = new Drill(options.clientSettings(false)).listener(progress);
                yield () -> writeReport(drill.run());
            }
            case SYNC -> {
                CopyDrill drill = new CopyDrill(options.copySettings()).listener(progress);
                yield () -> writeReport(drill.run());
            }
            case DATABASE -> {
                DatabaseDrill drill = new DatabaseDrill(options.databaseSettings()).listener(progress);
                yield () -> writeReport(drill.run());
            }
        };
    }

    /** Only a single drill of the client has a picture. */
    private void checkPicture() {
        DrillOptions.Workload workload = options.workload();
        if (picture != null && workload != DrillOptions.Workload.CLIENT) {
            throw new IllegalArgumentException("--picture means nothing with --workload " + workload.id()
                    + "; the report has a picture of its own");
        }
        if (picture != null && campaignSize != null) {
            throw new IllegalArgumentException(
                    "--picture means nothing with --campaign; run the one drill that it shall show");
        }
    }

    private static void checkFolder(String optionName, Path file) {
        Path folder = file.toAbsolutePath().getParent();
        if (folder == null || !Files.isWritable(folder)) {
            throw new IllegalArgumentException("The " + optionName + " cannot be written to " + file
                    + ": its folder does not exist or is not yours; name another file with --" + optionName);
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
            stdout.line("Again:  " + drill.command().replace("lockstep drill", Output.commandName() + " drill"));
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
