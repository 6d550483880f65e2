package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.source.SourceMoveDetector;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;

/** Aborts a cut-over if a managed service has pointed its address to a new primary, while the copy still uses the former one. */
public final class AddressMoveGuard {

    private AddressMoveGuard() {}

    static void requireNeitherSideMoved(ControlledCopy copy) throws InterruptedException {
        requireNotMoved(copy.source(), "source");
        requireNotMoved(copy.parts().targetAccess().servers(), "target");
    }

    /** Checks that a client which connects now reaches the server that the copy uses. Takes a few round trips. */
    public static void requireNotMoved(ServerAccess deployment, String label) throws InterruptedException {
        Node currentPrimary = deployment.shards().getFirst().primary();
        if (deployment.deployment().mode() != Deployment.Mode.STANDALONE
                || currentPrimary == null
                || currentPrimary.runId() == null) {
            return;
        }
        try (ServerConnection newConnection = deployment.probe(currentPrimary.address())) {
            if (SourceMoveDetector.otherServer(newConnection, currentPrimary.runId())
                    .filter(info -> "master".equals(info.field("role")))
                    .isPresent()) {
                throw new SyncException("The " + label + " address " + currentPrimary.address()
                        + " now points to a different primary than the one sync is connected to. Do not switch the"
                        + " application to the target. Restart sync so that it connects to the new primary, and retry"
                        + " the cut-over");
            }
        } catch (RetryLaterException e) {
            throw new SyncException(
                    "Cannot check which server the " + label + " address points to: " + e.getMessage()
                            + ". The cut-over was aborted, and the source accepts writes. Try again",
                    e);
        }
    }
}
