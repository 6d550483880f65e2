package dev.lockstep.cli.operate;

import dev.lockstep.doctor.Acceptance;
import dev.lockstep.doctor.BackupReport;
import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Report;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Removes the findings suppressed by {@code --accept} from the reports of {@code doctor}, and collects them for a separate list. */
final class AcceptedFindings {

    /** @param name the name of the deployment or the backup */
    record Entry(String name, Finding finding, @Nullable Instant until) {}

    private final List<Acceptance> acceptances;
    private final Instant now;
    private final List<Entry> accepted = new ArrayList<>();

    AcceptedFindings(List<Acceptance> acceptances, Instant now) {
        this.acceptances = acceptances;
        this.now = now;
    }

    Report filter(String name, Report report) {
        return new Report(
                report.deployment(),
                report.servers(),
                notAccepted(name, report.findings()),
                report.notChecked(),
                report.unkeptPromises());
    }

    BackupReport filter(String name, BackupReport report) {
        return report.withFindings(notAccepted(name, report.findings()));
    }

    private List<Finding> notAccepted(String name, List<Finding> findings) {
        List<Finding> notAccepted = new ArrayList<>();
        for (Finding finding : findings) {
            Acceptance.of(acceptances, name, finding, now)
                    .ifPresentOrElse(
                            each -> accepted.add(new Entry(name, finding, each.until())),
                            () -> notAccepted.add(finding));
        }
        return notAccepted;
    }

    List<Entry> accepted() {
        return List.copyOf(accepted);
    }
}
