package dev.lockstep.drill;

import java.util.List;

/**
 * The result of one client drill. {@link VerdictTable} and {@link Report} render it.
 *
 * @param lengthNanos the time from the first call to the last
 * @param failovers how often another node became primary
 * @param servers the servers and their non-default settings, one line each
 * @param clients the client under test, followed by those that ran for comparison
 */
public record DrillResult(
        DrillSettings settings,
        long lengthNanos,
        List<String> servers,
        List<FaultWindow> faults,
        int failovers,
        List<NodeLane> nodes,
        List<ClientResult> clients) {

    public DrillResult {
        servers = List.copyOf(servers);
        faults = List.copyOf(faults);
        nodes = List.copyOf(nodes);
        clients = List.copyOf(clients);
    }

    /** The verdict on the client under test. */
    public Verdict verdict() {
        return clients.getFirst().verdict();
    }
}
