package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.internal.ProblemText;
import java.util.List;
import java.util.Set;

/** What findings are for somebody who reaches the servers through a managed service or a proxy, and cannot send them orders. */
final class Service {

    /** A service places, restarts, promotes and patches its servers in ways that their answers do not show. */
    static final Set<String> OF_THE_PROVIDER =
            Set.of("few-primaries", "one-host", "empty-restart", "no-fence", "known-bug");

    private static final String CONSOLE = "in the provider's console, or wherever the servers are managed";

    private Service() {}

    /**
     * Whether an endpoint lacks what every Redis has, or an address leads to several servers or a foreign one, so that an order might
     * reach the wrong one. No answer
     * says "this is a service" outright.
     */
    static boolean isBehind(ObservedFacts facts) {
        if (facts.deployment().mode() == Deployment.Mode.SENTINEL) {
            return false;
        }
        String noFence = facts.topology().unkeptPromises().get(Promise.NO_LATE_WRITE);
        return facts.withoutConfig()
                || !facts.tried().spread().isEmpty()
                || facts.servers().anyMatch(server -> server.node().cause() == ProblemCause.FOREIGN_SERVER)
                || facts.topology().unkeptPromises().containsKey(Promise.LOSSES_REPORTED)
                || (noFence != null && !ProblemText.isMissingPermission(noFence));
    }

    /** The findings that hold for a service, with cures that its customer can carry out. */
    static List<Finding> forCustomer(List<Finding> findings) {
        return findings.stream()
                .filter(finding -> !OF_THE_PROVIDER.contains(finding.code()))
                .map(finding -> finding.withCure(cure(finding.code())))
                .toList();
    }

    private static String cure(String code) {
        return switch (code) {
            case "no-primary", "wrong-role" ->
                "Check that the URI names the endpoint for writes. Then see whether a failover is under way, "
                        + CONSOLE;
            case "two-primaries" -> "See which of them has the data, and take the other one out, " + CONSOLE;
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
