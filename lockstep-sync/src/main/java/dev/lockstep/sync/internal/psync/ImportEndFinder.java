package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.command.ReplicationUnit;
import dev.lockstep.sync.internal.command.SlotImportEvent;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SlotsMovedException;
import dev.lockstep.sync.internal.spool.Generation;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Reads ahead in a source shard's spool (its replication stream, buffered on disk) to find out how an atomic slot import ends. Keeps
 * nothing of what it reads. Confined to one thread.
 */
final class ImportEndFinder {

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    /** How long to keep looking after a failover. A promoted replica ends its former primary's import at once or never. */
    private static final long AFTER_FAILOVER_NANOS = TimeUnit.SECONDS.toNanos(10);

    private ImportEndFinder() {}

    /**
     * Blocks until the stream shows whether the import has succeeded.
     *
     * @param startUnit the command or transaction that began the import
     * @param generation the part of the spool that has this stream
     * @throws SlotsMovedException if the end will not arrive
     */
    static SlotImports.Outcome await(
            String importName,
            ReplicationUnit startUnit,
            Generation generation,
            CopySession session,
            SlotTakeover.TakeoverCallbacks callbacks)
            throws RetryLaterException, InterruptedException, IOException {
        CommandStream ahead = new CommandStream(
                generation.stream(), startUnit.endOffset(), startUnit.databaseAfter(), CommandStream.MAX_BULK_BYTES);
        String replicationId = generation.replicationIdAt(startUnit.endOffset());
        long readOffset = startUnit.endOffset();
        long lastCheckNanos = session.context().nowNanos();
        long lastUnchangedReplicationIdNanos = lastCheckNanos;
        SlotImports.Outcome outcome = findOutcome(importName, startUnit);
        while (outcome == null) {
            boolean wasFull = session.source().isSpoolFull();
            ReplicationUnit unit = ahead.next(POLL_NANOS);
            if (unit != null) {
                readOffset = unit.endOffset();
                outcome = findOutcome(importName, unit);
            } else if (wasFull) {
                throw new SlotsMovedException("the spool has no room for the slots that a shard imports at once");
            }
            long nowNanos = session.context().nowNanos();
            if (outcome == null && nowNanos - lastCheckNanos >= POLL_NANOS) {
                lastCheckNanos = nowNanos;
                callbacks.checkHealth();
                if (generation.replicationIdAt(readOffset).equals(replicationId)) {
                    lastUnchangedReplicationIdNanos = nowNanos;
                } else if (nowNanos - lastUnchangedReplicationIdNanos > AFTER_FAILOVER_NANOS) {
                    throw new SlotsMovedException("a shard failed over while it imported whole slots at once");
                }
            }
        }
        return outcome;
    }

    private static SlotImports.@Nullable Outcome findOutcome(String importName, ReplicationUnit unit) {
        for (int i = 0; i < unit.commandCount(); i++) {
            if (SlotImportEvent.isEvent(unit.command(i))) {
                SlotImportEvent event = SlotImportEvent.parse(unit.command(i));
                if (event.endsMigration(importName)) {
                    return new SlotImports.Outcome(event.kind() == SlotImportEvent.Kind.SUCCEEDED, unit.endOffset());
                }
            }
        }
        return null;
    }
}
