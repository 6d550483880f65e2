package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Examines a deployment as it is now: what a failover would lose, whether one can succeed, and what is about to break.
 *
 * <pre>{@code
 * Report report = Doctor.examine(Deployment.parse("redis-sentinel://10.0.0.1:26379#mymaster"));
 * report.findings().forEach(System.out::println);
 * }</pre>
 */
public final class Doctor {

    /** The ACL permissions that the data nodes' user needs for all checks. A cluster with functions also needs {@code +function|list}. */
    public static final String RIGHTS =
            "+ping +info +config|get +time +command|info +acl|list +cluster|nodes +cluster|info +cluster|slots";

    private Doctor() {}

    /** The codes of all findings about a deployment. */
    public static List<String> codes() {
        return Rule.all().stream().map(Rule::code).toList();
    }

    /** The codes of findings about deployments and backups, sorted. */
    public static List<String> allCodes() {
        return Stream.concat(codes().stream(), BackupReport.CODES.stream())
                .sorted()
                .toList();
    }

    /** What the check with this code looks for, and why; empty for an unknown code. The codes of backups are known too. */
    public static Optional<String> explain(String code) {
        return allCodes().contains(code)
                ? Optional.of(Message.of("doctor.explain." + code).toString())
                : Optional.empty();
    }

    /** Asks all servers of the deployment, which takes a few seconds, and changes nothing. */
    public static Report examine(Deployment deployment) {
        try (Observation observation = new Observation(deployment)) {
            return observation.examine(/* awaitsFailover= */ true);
        }
    }

    /** As {@link #examine}, but reports a primary that is known to be down at once, instead of waiting for a short failover. */
    public static Report examineNow(Deployment deployment) {
        try (Observation observation = new Observation(deployment)) {
            return observation.examine(/* awaitsFailover= */ false);
        }
    }
}
