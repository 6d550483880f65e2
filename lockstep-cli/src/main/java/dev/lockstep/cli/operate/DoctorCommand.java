package dev.lockstep.cli.operate;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.DeploymentConverter;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.StopSignal;
import dev.lockstep.doctor.Acceptance;
import dev.lockstep.doctor.BackupReport;
import dev.lockstep.doctor.Doctor;
import dev.lockstep.doctor.Report;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code lockstep doctor}: finds in advance what would lose data or make a failover fail. */
@Command(
        name = "doctor",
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
public final class DoctorCommand implements Callable<Integer> {

    @Parameters(
            paramLabel = "[NAME=]URI",
            arity = "1..*",
            description = "The deployments, best in quotes.",
            converter = NamedDeployment.Converter.class)
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private List<NamedDeployment> deployments;

    @Option(
            names = "--fail-on",
            paramLabel = "LEVEL",
            description = "End with exit code 3 if a finding has at least this severity: note, warn or error. Default:"
                    + " error.",
            order = 1)
    private Severity failOn = Severity.ERROR;

    @Option(
            names = "--backup",
            paramLabel = "FOLDER",
            description =
                    "Also show the last sound moment of this backup, and warn if it is old or there is none. May be repeated.",
            order = 5)
    private List<Path> backupFolders = new ArrayList<>();

    @Mixin
    private final BackupAgeOption backupAge = new BackupAgeOption();

    @Mixin
    private final AcceptOption accept = new AcceptOption();

    @Mixin
    private final CommonOptions common = CommonOptions.withJson(2, "Print one JSON object.");

    @Override
    public Integer call() throws Exception {
        Output output = common.output();
        List<String> names = Stream.concat(
                        deployments.stream().map(NamedDeployment::name),
                        backupFolders.stream().map(Path::toString))
                .toList();
        // Removes the findings that the user has acknowledged with --accept. They are listed separately, and do not
        // affect the exit code.
        AcceptedFindings accepted = common.validate(() -> accept.newFilter(names));
        return StopSignal.run(ExitCode.INTERRUPTED, () -> run(output, accepted));
    }

    private ExitCode run(Output output, AcceptedFindings accepted) {
        List<Report> reports = new ArrayList<>();
        for (NamedDeployment each : deployments) {
            Report report = accepted.filter(each.name, Doctor.examine(each.deployment));
            reports.add(report);
            if (!output.isJson()) {
                output.lines(DoctorText.lines(report));
            }
        }
        List<BackupReport> backups = backupFolders.stream()
                .map(folder -> accepted.filter(folder.toString(), backupAge.examine(folder)))
                .toList();
        output.result(new Facts(1, reports, backups, accepted.accepted()), stdout -> {
            backups.forEach(backup -> stdout.lines(DoctorText.lines(backup)));
            stdout.lines(accepted.lines());
        });
        // servers() counts the servers that answered.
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
            @JsonInclude(JsonInclude.Include.NON_EMPTY) List<BackupReport> backups,
            @JsonInclude(JsonInclude.Include.NON_EMPTY) List<AcceptedFindings.Entry> accepted) {}

    /** A deployment, and the name by which --accept knows it. */
    private record NamedDeployment(String name, Deployment deployment) {

        static final class Converter implements ITypeConverter<NamedDeployment> {

            @Override
            public NamedDeployment convert(String text) {
                NamedArgument named = NamedArgument.uri(text);
                Deployment deployment = new DeploymentConverter().convert(named.value());
                return new NamedDeployment(
                        Objects.requireNonNullElse(named.name(), Acceptance.nameOf(deployment)), deployment);
            }
        }
    }
}
