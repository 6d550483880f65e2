package dev.lockstep.drill;

import java.util.List;

/**
 * What happened in one drill, as data. {@link VerdictTable} and {@link Report} show it.
 *
 * @param lengthNanos from the first call to the last
 * @param failovers how often another node became primary
 * @param servers the servers and their settings that are not defaults, one line each
 * @param clients the client that the drill is about first, controls after it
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
        return clients.get(0).verdict();
    }
}
