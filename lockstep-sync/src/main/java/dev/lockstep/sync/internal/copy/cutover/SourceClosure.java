package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.WriteBlock;
import dev.lockstep.topology.NodeAddress;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;

/** Closes the source to writes at the end of a cut-over, and reopens it if the cut-over then fails. Confined to one thread. */
final class SourceClosure implements AutoCloseable {

    private final WriteBlock block;
    private final boolean isEnabled;
    private final Consumer<String> progress;
    private boolean isCommitted;

    /** @param isEnabled false to leave the source open */
    SourceClosure(ServerAccess source, boolean isEnabled, Consumer<String> progress) {
        this.block = new WriteBlock(source);
        this.isEnabled = isEnabled;
        this.progress = progress;
    }

    /** Makes all servers of the source answer writes with NOREPLICAS. {@link #close} undoes that, unless {@link #commit} was called. */
    void rejectWrites() throws InterruptedException {
        if (isEnabled) {
            try {
                block.impose();
            } catch (RetryLaterException e) {
                throw new OperatorNeededException(
                        "Cannot close the source to writes: " + e.getMessage()
                                + ". The cut-over was aborted; try again",
                        e);
            }
        }
    }

    /** Keeps the source closed, also through a restart where that is possible, and returns the result of the cut-over. */
    CutOver commit(Duration paused, Duration held) throws InterruptedException {
        List<NodeAddress> openAfterRestart = isEnabled ? block.persist() : List.of();
        isCommitted = true;
        return new CutOver(
                /* done= */ true,
                paused,
                held,
                /* sourceClosed= */ isEnabled,
                openAfterRestart.stream().map(String::valueOf).toList());
    }

    @Override
    public void close() {
        if (isCommitted) {
            return;
        }
        boolean interrupted = Thread.interrupted(); // an interrupt would keep the source closed
        try {
            for (NodeAddress node : block.undo()) {
                progress.accept(
                        "Source node " + node + " may still reject writes. Run lockstep reopen for the source.");
            }
        } catch (InterruptedException e) {
            interrupted = true;
            progress.accept("The source may still reject writes. Run lockstep reopen for the source.");
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
