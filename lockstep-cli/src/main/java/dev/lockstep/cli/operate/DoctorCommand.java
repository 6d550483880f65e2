package dev.lockstep.cli.operate;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.DeploymentConverter;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.StopSignal;
import dev.lockstep.doctor.Acceptance;
import dev.lockstep.doctor.BackupReport;
import dev.lockstep.doctor.Doctor;
import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Report;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code lockstep doctor}: finds in advance what would lose data or make a failover fail. */
@Command(
        name = "doctor",
        description = {
            "Checks for problems that could lose data, serve stale data or block a failover.",
            "Read-only; takes a few seconds. Each finding shows the problem, the risk and the fix."
        },
        footer = {
            "",
            "To run all checks, the Redis user needs these ACL permissions on the data nodes:",
            "  " + Doctor.RIGHTS,
            "If a permission is missing, the report lists the checks that were skipped.",
            "",
            "Exits with 3 if a finding reaches the --fail-on severity, or with 4 if none of the servers in a"
                    + " deployment responds.",
            "For the URI syntax, see: ${ROOT-COMMAND-NAME} status --help",
            "",
            "Examples:",
            "  ${ROOT-COMMAND-NAME} doctor 'redis-sentinel://127.0.0.1:26379#mymaster'",
            "  ${ROOT-COMMAND-NAME} doctor --explain empty-restart",
            "  ${ROOT-COMMAND-NAME} doctor --fix-script 127.0.0.1:6379 > fix.sh"
        })
public final class DoctorCommand implements Callable<Integer> {

    @Parameters(
            paramLabel = "[NAME=]URI",
            arity = "0..*",
            description = "The deployments to check. Quote each URI.",
            converter = NamedDeployment.Converter.class)
    private List<NamedDeployment> deployments = new ArrayList<>();

    @Option(
            names = "--explain",
            paramLabel = "CODE",
            description =
                    "Explain the check identified by this code. If a URI is given, also show what the check found.")
    private @Nullable String explain;

    @Option(
            names = "--fix-script",
            description =
                    "Print the fixes as a shell script. Risky commands run only if you enable them in the script.")
    private boolean fixScript;

    @Option(
            names = "--fail-on",
            paramLabel = "LEVEL",
            description = "Exit with 3 if a finding has at least this severity: note, warn or error. Default: error.",
            order = 1)
    private Severity failOn = Severity.ERROR;

    @Option(
            names = "--backup",
            paramLabel = "DIR",
            description = "Also check that this backup has a recent restore point. Repeatable.",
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
        List<String> forms = Stream.of("--json", "--explain", "--fix-script")
                .filter(common::isGiven)
                .toList();
        if (forms.size() > 1) {
            throw common.usageError(String.join(" and ", forms) + " cannot be combined");
        }
        if (explain != null && Doctor.explain(explain).isEmpty()) {
            throw common.usageError(unknownCode(explain));
        }
        if (deployments.isEmpty()) {
            if (explain == null) {
                throw common.usageError("Missing required parameter: '[NAME=]URI'");
            }
            if (backupFolders.isEmpty()) {
                output.lines(explained(explain, List.of()).lines());
                return ExitCode.OK.code();
            }
        }
        List<String> names = Stream.concat(
                        deployments.stream().map(NamedDeployment::name),
                        backupFolders.stream().map(Path::toString))
                .toList();
        AcceptedFindings accepted = common.validate(() -> accept.newFilter(names));
        return StopSignal.run(ExitCode.INTERRUPTED, () -> run(output, accepted));
    }

    /** Suggests the codes that share a word with the typed one, or else all. */
    private static String unknownCode(String typed) {
        List<String> words = List.of(typed.toLowerCase(Locale.ROOT).split("[-_ ]", -1));
        List<String> codes = Doctor.allCodes();
        List<String> similar = codes.stream()
                .filter(code -> Stream.of(code.split("-", -1)).anyMatch(words::contains))
                .toList();
        return "Unknown code for --explain. "
                + (similar.isEmpty()
                        ? "Expected one of: " + String.join(", ", codes)
                        : "Similar codes: " + String.join(", ", similar))
                + ". For the codes that are specific to 'lockstep watch', see docs/reference/watch.md";
    }

    private ExitCode run(Output output, AcceptedFindings accepted) {
        // A person wants the advice now. A short failover must not fail a script.
        boolean isInteractive = Output.stdoutIsTerminal();
        List<Report> reports = new ArrayList<>();
        List<NamedReport> namedReports = new ArrayList<>();
        for (NamedDeployment each : deployments) {
            Report report = accepted.filter(
                    each.name(), isInteractive ? Doctor.examineNow(each.deployment) : Doctor.examine(each.deployment));
            NamedReport named = new NamedReport(each.givenName, report);
            namedReports.add(named);
            reports.add(named.forText());
        }
        List<BackupReport> backups = backupFolders.stream()
                .map(folder -> accepted.filter(folder.toString(), backupAge.examine(folder)))
                .toList();
        List<Finding> findings = Stream.concat(
                        reports.stream().map(Report::findings), backups.stream().map(BackupReport::findings))
                .flatMap(List::stream)
                .toList();
        output.result(new Facts(1, namedReports, backups, accepted.accepted()), stdout -> {
            if (fixScript) {
                FixScript.header().forEach(stdout::line);
                reports.forEach(report ->
                        FixScript.lines(report.deployment(), report.findings()).forEach(stdout::line));
                backups.forEach(backup ->
                        FixScript.lines(backup.summary(), backup.findings()).forEach(stdout::line));
            } else if (explain != null) {
                stdout.lines(explainedWithFindings(explain, reports, findings, accepted)
                        .lines());
            } else {
                DoctorSummary summary = new DoctorSummary(Output.terminalColumns());
                reports.forEach(summary::add);
                backups.forEach(summary::add);
                summary.addAccepted(accepted.accepted());
                stdout.lines((findings.isEmpty() ? summary : summary.addHint()).lines());
            }
        });
        if (reports.stream().anyMatch(report -> report.servers() == 0)) {
            return ExitCode.CANNOT_CONNECT;
        }
        return failOn.isReached(findings) ? ExitCode.FINDINGS : ExitCode.OK;
    }

    private static DoctorSummary explained(String code, List<Finding> findings) {
        return new DoctorSummary(Output.terminalColumns())
                .addExplanation(code, Doctor.explain(code).orElseThrow(), findings);
    }

    private static DoctorSummary explainedWithFindings(
            String code, List<Report> reports, List<Finding> findings, AcceptedFindings accepted) {
        List<Finding> matching = Stream.concat(
                        findings.stream(), accepted.accepted().stream().map(AcceptedFindings.Entry::finding))
                .filter(finding -> finding.code().equals(code))
                .toList();
        List<String> skipped = reports.stream()
                .flatMap(report -> report.servers() == 0
                        ? Stream.of("Not checked: no server of " + report.deployment() + " responded")
                        : report.notChecked().stream()
                                .filter(rule -> rule.code().equals(code))
                                .map(rule -> "Not checked on " + rule.where() + ": " + rule.why()))
                .toList();
        DoctorSummary summary = explained(code, matching);
        skipped.forEach(summary::addNote);
        return matching.isEmpty() && skipped.isEmpty() ? summary.addNote("No findings for this check.") : summary;
    }

    private record Facts(
            int schemaVersion,
            List<NamedReport> deployments,
            @JsonInclude(JsonInclude.Include.NON_EMPTY) List<BackupReport> backups,
            @JsonInclude(JsonInclude.Include.NON_EMPTY) List<AcceptedFindings.Entry> accepted) {}

    /** @param name null unless the user has given one */
    private record NamedReport(
            @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable
            String name,

            @JsonUnwrapped Report report) {

        /** The report with the name after its URI. */
        Report forText() {
            return name == null
                    ? report
                    : new Report(
                            report.deployment() + " (" + name + ")",
                            report.servers(),
                            report.findings(),
                            report.notChecked(),
                            report.unkeptPromises());
        }
    }

    private record NamedDeployment(@Nullable String givenName, Deployment deployment) {

        /** The name by which --accept knows it. */
        String name() {
            return Objects.requireNonNullElse(givenName, Acceptance.nameOf(deployment));
        }

        static final class Converter implements ITypeConverter<NamedDeployment> {

            @Override
            public NamedDeployment convert(String text) {
                NamedArgument named = NamedArgument.uri(text);
                return new NamedDeployment(named.name(), new DeploymentConverter().convert(named.value()));
            }
        }
    }
}
