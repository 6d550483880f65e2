package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.Promise;
import java.util.List;
import java.util.Set;

/** Adapts health check findings for users behind a managed service or a proxy, who cannot reconfigure the servers with commands. */
final class ManagedService {

    /** The rules that do not apply: a provider places, restarts, promotes and patches servers in ways that their replies do not show. */
    static final Set<String> PROVIDER_RULES =
            Set.of("few-primaries", "one-host", "empty-restart", "stale-restart", "no-fence", "known-bug");

    private ManagedService() {}

    /**
     * A heuristic: the endpoint lacks something that every Redis has (CONFIG, a replication ID, CLIENT KILL), or an address leads to
     * several servers or an unrelated one, so that a command might reach the wrong server.
     */
    static boolean isDetected(ObservedFacts facts) {
        if (facts.deployment().mode() == Deployment.Mode.SENTINEL) {
            return false;
        }
        boolean fencingUnsupported = facts.topology().unkeptPromises().containsKey(Promise.NO_LATE_WRITE)
                && !facts.topology().deniedPromises().contains(Promise.NO_LATE_WRITE);
        return facts.configUnsupported()
                || !facts.trials().loadBalancedAddresses().isEmpty()
                || facts.servers().anyMatch(server -> server.node().cause() == ProblemCause.FOREIGN_SERVER)
                || facts.topology().unkeptPromises().containsKey(Promise.LOSSES_REPORTED)
                || fencingUnsupported;
    }

    /** Drops the findings that concern the provider, and gives the others a fix that a customer can apply. */
    static List<Finding> adaptFindings(List<Finding> findings) {
        return findings.stream()
                .filter(finding -> !PROVIDER_RULES.contains(finding.code()))
                .map(finding -> finding.failoverExpected() ? finding : finding.withFix(fixFor(finding)))
                .toList();
    }

    private static Message fixFor(Finding finding) {
        return switch (finding.code()) {
            case "no-primary", "wrong-role" -> Message.of("doctor.managed.no-primary");
            case "two-primaries" -> Message.of("doctor.managed.two-primaries");
            case "two-deployments" -> finding.text().fix();
            case "address-spreads" -> Message.of("doctor.managed.address-spreads");
            case "loss-now" -> Message.of("doctor.managed.loss-now");
            case "no-replica" -> Message.of("doctor.managed.no-replica");
            case "memory-full" -> Message.of("doctor.managed.memory-full");
            case "nothing-to-evict" -> Message.of("doctor.managed.nothing-to-evict");
            case "writes-refused" -> Message.of("doctor.managed.writes-refused");
            case "clients-full", "no-free-connection" -> Message.of("doctor.managed.clients-full");
            case "open-to-all" -> Message.of("doctor.managed.open-to-all");
            case "certificate-ends" -> Message.of("doctor.managed.certificate-ends");
            default -> Message.of("doctor.managed.other");
        };
    }
}
