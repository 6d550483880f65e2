package dev.lockstep.cli.drill;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.StopSignal;
import dev.lockstep.cli.shared.VersionProvider;
import dev.lockstep.drill.Campaign;
import dev.lockstep.drill.CopyDrill;
import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.CopyReport;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.DatabaseDrill;
import dev.lockstep.drill.DatabaseDrillSettings;
import dev.lockstep.drill.DatabaseReport;
import dev.lockstep.drill.DatabaseResult;
import dev.lockstep.drill.Drill;
import dev.lockstep.drill.DrillPicture;
import dev.lockstep.drill.DrillResult;
import dev.lockstep.drill.DrillSettings;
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

/** {@code lockstep drill}: faults on real servers under load, and a verdict. */
@Command(
        name = "drill",
        versionProvider = VersionProvider.class,
        sortOptions = false,
        abbreviateSynopsis = true,
        description = {
            "Starts servers, kills some of them under load, and checks whether Lockstep kept its"
                    + " promises. Plain Lettuce runs on the same servers as a control.",
            "",
            "Without --seed, --duration or --faults the faults are always the same: a replica dies and returns, another one"
                    + " joins, in a cluster slots move, and the primary is killed. With one of these options the faults"
                    + " are drawn from the seed.",
            "",
            "With --topology endpoint the clients get only an address, which follows the primary as that of a managed service"
                    + " does. The drill judges the promises that Lockstep makes there, and names the others.",
            "",
            "With --workload sync it copies one deployment to another while the source is written to. It kills the copying"
                    + " process again and again, and checks that both are equal at the end.",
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
    private @Nullable Integer campaign;

    @Option(
            names = "--out",
            paramLabel = "FOLDER",
            description = "Where a campaign writes its reports and summary; default ${DEFAULT-VALUE}.",
            order = 22)
    private Path out = Path.of("lockstep-drills");

    @Option(names = "--json", description = "Print one JSON object instead of the table.", order = 30)
    private boolean json;

    @Mixin
    private final CommonOptions common = new CommonOptions();

    @Override
    public Integer call() throws Exception {
        Output output = common.output();
        Callable<ExitCode> task = plan(output);
        return StopSignal.stops(ExitCode.INTERRUPTED, task);
    }

    private Callable<ExitCode> plan(Output output) {
        try {
            DrillProgress progress = new DrillProgress(output);
            return switch (options.workload()) {
                case CLIENT -> plan(options.settings(campaign != null), progress, output);
                case SYNC -> plan(options.copySettings(), progress, output);
                case DATABASE -> plan(options.databaseSettings(), progress, output);
            };
        } catch (IllegalArgumentException e) {
            throw common.misuse(e);
        }
    }

    private Callable<ExitCode> plan(DrillSettings settings, DrillProgress progress, Output output) {
        if (campaign != null) {
            refusePicture("--campaign; run the one drill that it shall show");
            Campaign plan = new Campaign(settings, campaign, out, progress);
            return () -> runCampaign(plan, output);
        }
        checkFolder("report", report);
        if (picture != null) {
            checkFolder("picture", picture);
        }
        Drill drill = new Drill(settings).listener(progress);
        return () -> runDrill(drill, output);
    }

    private Callable<ExitCode> plan(CopyDrillSettings settings, DrillProgress progress, Output output) {
        refusePicture("--workload sync; the report has a picture of its own");
        if (campaign != null) {
            Campaign plan = new Campaign(settings, campaign, out, progress);
            return () -> runCampaign(plan, output);
        }
        checkFolder("report", report);
        CopyDrill drill = new CopyDrill(settings).listener(progress);
        return () -> runCopy(drill, output);
    }

    private Callable<ExitCode> plan(DatabaseDrillSettings settings, DrillProgress progress, Output output) {
        refusePicture("--workload database; the report has a picture of its own");
        if (campaign != null) {
            Campaign plan = new Campaign(settings, campaign, out, progress);
            return () -> runCampaign(plan, output);
        }
        checkFolder("report", report);
        DatabaseDrill drill = new DatabaseDrill(settings).listener(progress);
        return () -> runDatabase(drill, output);
    }

    private void refusePicture(String why) {
        if (picture != null) {
            throw new IllegalArgumentException("--picture means nothing with " + why);
        }
    }

    private static void checkFolder(String what, Path file) {
        Path folder = file.toAbsolutePath().getParent();
        if (folder == null || !Files.isWritable(folder)) {
            throw new IllegalArgumentException("The " + what + " cannot be written to " + file
                    + ": its folder does not exist or is not yours; name another file with --" + what);
        }
    }

    private ExitCode runCopy(CopyDrill drill, Output output) throws InterruptedException {
        CopyResult result = drill.run();
        CopyReport.write(result, report);
        if (json) {
            output.json(CopyFacts.of(result, report));
        } else {
            print(result.text(), result.settings().command(), output);
        }
        return exitCode(List.of(result.verdict().kind()));
    }

    private ExitCode runDatabase(DatabaseDrill drill, Output output) throws InterruptedException {
        DatabaseResult result = drill.run();
        DatabaseReport.write(result, report);
        if (json) {
            output.json(DatabaseFacts.of(result, report));
        } else {
            print(result.text(), result.settings().command(), output);
        }
        return exitCode(List.of(result.verdict().kind()));
    }

    private void print(String table, String command, Output output) {
        output.text("\n" + table);
        output.line("\nReport: " + report.toAbsolutePath().toUri());
        if (picture != null) {
            output.line("Picture: " + picture.toAbsolutePath().toUri());
        }
        output.line("Again:  " + command.replace("lockstep drill", Output.commandName() + " drill"));
    }

    private ExitCode runDrill(Drill drill, Output output) throws InterruptedException {
        DrillResult result = drill.run();
        Report.write(result, report);
        if (picture != null) {
            DrillPicture.write(result, picture);
        }
        if (json) {
            output.json(DrillFacts.of(result, report));
        } else {
            print(VerdictTable.text(result), result.settings().command(), output);
        }
        return exitCode(List.of(result.verdict().kind()));
    }

    private ExitCode runCampaign(Campaign plan, Output output) throws InterruptedException {
        List<Campaign.Entry> entries = plan.run();
        if (json) {
            output.json(new DrillFacts.CampaignFacts(1, out.toString(), entries));
        } else {
            output.text("\n" + Campaign.summary(entries));
            output.line("Reports: " + out.toAbsolutePath().toUri());
        }
        return exitCode(entries.stream().map(Campaign.Entry::verdict).toList());
    }

    static ExitCode exitCode(List<Verdict.Kind> verdicts) {
        if (verdicts.contains(Verdict.Kind.INVALID)) {
            return ExitCode.FINDINGS;
        }
        return verdicts.contains(Verdict.Kind.UNKNOWN) ? ExitCode.FAILURE : ExitCode.OK;
    }
}
