package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.ShardNodes;
import dev.lockstep.sync.internal.transfer.source.AbandonmentWatcher;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Shard;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Prevents a FLUSHALL or FLUSHDB from emptying the target if it ran on an abandoned source server: one that the copy still follows after a
 * failover, but that the application does not use. Confined to one thread.
 */
final class FlushGuard {

    private final CopySession session;
    private final Generation generation;
    private final AbandonmentWatcher abandonment;
    private final Supplier<@Nullable Shard> shard;
    private final KeySelection selection;
    private final boolean isStandalone;

    FlushGuard(
            CopySession session,
            Generation generation,
            AbandonmentWatcher abandonment,
            Supplier<@Nullable Shard> shard) {
        this.session = session;
        this.generation = generation;
        this.abandonment = abandonment;
        this.shard = shard;
        this.selection = session.parts().selection().withoutMapping();
        this.isStandalone = session.reader().deployment().mode() == Deployment.Mode.STANDALONE;
    }

    /** Whether {@link #check} must precede this unit, because it has a flush. Only a standalone source can be abandoned. */
    boolean appliesTo(ReplicationUnit unit) {
        for (int i = 0; isStandalone && i < unit.commandCount(); i++) {
            RespCommand args = unit.command(i);
            if (args.argEquals(0, "FLUSHALL")
                    || (args.argEquals(0, "FLUSHDB") && selection.hasDatabase(unit.database(i)))) {
                return true;
            }
        }
        return false;
    }

    /** @throws RetryLaterException if the flush must wait. The retry resumes before it, or makes a full copy */
    void check() throws RetryLaterException, InterruptedException {
        abandonment.checkBeforeFlush();
        // The copy may have switched back to the configured server, as after a restart, while the buffered stream
        // still has the abandoned server's flush. A foreign replication ID reveals that, and the buffer is discarded.
        Shard current = shard.get();
        Set<String> replicationIds = current == null ? Set.of() : ShardNodes.replicationIds(current);
        if (!replicationIds.isEmpty()
                && !replicationIds.contains(generation.replicationId())
                && !session.source().isStreaming()) {
            session.source().abandon(generation, "the replication ID has changed");
            throw new RetryLaterException(Message.of("sync.source.id-changed"));
        }
        session.source().requireCurrent(generation);
    }
}
