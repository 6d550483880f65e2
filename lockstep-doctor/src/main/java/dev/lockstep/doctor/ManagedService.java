package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.Promise;
import java.util.List;
import java.util.Set;

/** Adapts health check findings for users behind a managed service or a proxy, who cannot reconfigure the servers with commands. */
final class ManagedService {

    /** The rules that do not apply: a provider places, restarts, promotes and patches servers in ways that their replies do not show. */
    static final Set<String> PROVIDER_RULES =
            Set.of("few-primaries", "one-host", "empty-restart", "no-fence", "known-bug");

    private static final String CONSOLE = "in the provider's console, or wherever the servers are managed";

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
                .map(finding -> finding.withCure(fixFor(finding)))
                .toList();
    }

    private static String fixFor(Finding finding) {
        return switch (finding.code()) {
            case "no-primary", "wrong-role" ->
                "Check that the URI names the endpoint for writes. Then see whether a failover is under way, "
                        + CONSOLE;
            case "two-primaries" -> "See which of them has the data, and take the other one out, " + CONSOLE;
            case "two-deployments" -> finding.cure();
            case "address-spreads" -> "Give other clients an address that leads only to the primary";
            case "loss-now" -> "For writes that must not be lost, use Durability.replicas(1)";
            case "no-replica" -> "See whether a replica has failed, or add one, " + CONSOLE;
            case "memory-full" -> "Delete keys, or choose more memory or an eviction policy " + CONSOLE;
            case "nothing-to-evict" -> "Give keys a time to live, or choose another eviction policy " + CONSOLE;
            case "writes-refused" -> "With OOM, delete keys or choose more memory. Else look for the cause " + CONSOLE;
            case "clients-full", "no-free-connection" ->
                "Have the applications open fewer connections, or choose a higher limit " + CONSOLE;
            case "open-to-all" -> "Require a password, and limit who reaches the endpoint, " + CONSOLE;
            case "certificate-ends" -> "If the provider does not renew it in time, renew it " + CONSOLE;
            default -> "If it lasts, look into it " + CONSOLE + ", or tell the provider";
        };
    }
}
