package dev.lockstep.cli;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.lockstep.doctor.BackupReport;
import dev.lockstep.doctor.Doctor;
import dev.lockstep.doctor.Report;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code lockstep doctor}: finds in advance what would lose data or make a failover fail. */
@Command(
        name = "doctor",
        versionProvider = VersionProvider.class,
        sortOptions = false,
        abbreviateSynopsis = true,
        description = {
            "Looks for what will lose data, serve old data, or keep a failover from succeeding.",
            "It reads only, and takes a few seconds. Each finding says what was seen, why it matters,"
                    + " and how to fix it."
        },
        footer = {
            "",
            "A user of the data nodes needs these permissions for all checks:",
            "  " + Doctor.RIGHTS,
            "The doctor lists a check as not checked if the user lacks its permission.",
            "",
            "Exit code 3: there is a finding as bad as --fail-on says. Exit code 4: no server of a deployment answers.",
            "For the forms of a URI see: ${ROOT-COMMAND-NAME} status --help",
            "",
            "Examples:",
            "  ${ROOT-COMMAND-NAME} doctor 'redis-sentinel://127.0.0.1:26379#mymaster'",
            "  ${ROOT-COMMAND-NAME} doctor --fail-on warn redis-cluster://127.0.0.1:7000"
        })
final class DoctorCommand implements Callable<Integer> {

    @Parameters(
            paramLabel = "URI",
            arity = "1..*",
            description = "The deployments, best in quotes.",
            converter = DeploymentConverter.class)
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private List<Deployment> deployments;

    @Option(
            names = "--fail-on",
            paramLabel = "LEVEL",
            description = "End with exit code 3 if a finding has at least this severity: note, warn or error. Default:"
                    + " error.",
            order = 1)
    private Severity failOn = Severity.ERROR;

    @Option(names = "--json", description = "Print one JSON object.", order = 2)
    private boolean json;

    @Option(
            names = "--backup",
            paramLabel = "FOLDER",
            description =
                    "Also show the last sound moment of this backup, and warn if it is old or there is none. May be repeated.",
            order = 5)
    private List<Path> folders = new ArrayList<>();

    @Mixin
    private final BackupAge backupAge = new BackupAge();

    @Mixin
    private final CommonOptions common = new CommonOptions();

    @Override
    public Integer call() throws Exception {
        Output output = common.output();
        return StopSignal.stops(ExitCode.INTERRUPTED, () -> run(output));
    }

    private ExitCode run(Output output) {
        List<Report> reports = new ArrayList<>();
        for (Deployment deployment : deployments) {
            Report report = Doctor.examine(deployment);
            reports.add(report);
            if (!json) {
                output.lines(DoctorText.lines(report));
            }
        }
        List<BackupReport> backups = folders.stream().map(backupAge::examine).toList();
        if (json) {
            output.json(new Facts(1, reports, backups));
        } else {
            backups.forEach(backup -> output.lines(DoctorText.lines(backup)));
        }
        if (reports.stream().anyMatch(report -> report.servers() == 0)) {
            return ExitCode.CANNOT_CONNECT;
        }
        return Stream.concat(
                                reports.stream().map(Report::findings),
                                backups.stream().map(BackupReport::findings))
                        .anyMatch(failOn::isReached)
                ? ExitCode.FINDINGS
                : ExitCode.OK;
    }

    private record Facts(
            int schemaVersion,
            List<Report> deployments,
            @JsonInclude(JsonInclude.Include.NON_EMPTY) List<BackupReport> backups) {}
}
