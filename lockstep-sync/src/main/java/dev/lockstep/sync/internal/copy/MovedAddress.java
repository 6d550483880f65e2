package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.source.AddressMoveDetector;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;

/** Calls a cut-over off if a service has moved its address to a new primary, and has left the connections to the former one open. */
final class MovedAddress {

    private MovedAddress() {}

    /** Checks that a client which connects now reaches the server that the copy uses. Takes a few round trips. */
    static void requireNone(ServerAccess side, String name) throws InterruptedException {
        Node used = side.shards().get(0).primary();
        if (side.deployment().mode() != Deployment.Mode.STANDALONE || used == null || used.runId() == null) {
            return;
        }
        try (ServerConnection fresh = side.probe(used.address())) {
            if (AddressMoveDetector.otherServer(fresh, used.runId())
                    .filter(info -> "master".equals(info.field("role")))
                    .isPresent()) {
                throw new SyncException(
                        used.address() + " of the " + name + " leads to another primary than the one that"
                                + " the copy uses. Do not switch the application. Restart sync, so that it follows the address,"
                                + " and cut over again");
            }
        } catch (RetryLaterException e) {
            throw new SyncException(
                    "It could not be checked where the address of the " + name + " leads: " + e.getMessage()
                            + ". The source takes writes again; start the cut-over again",
                    e);
        }
    }
}
