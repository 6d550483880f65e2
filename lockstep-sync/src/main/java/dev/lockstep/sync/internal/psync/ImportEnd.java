package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.command.SlotImportEvent;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SlotsMovedException;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Reads ahead in a spool for the end of an import of whole slots. Keeps nothing of what it reads. Confined to one thread. */
final class ImportEnd {

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    /** A replica that takes over ends its primary's import at once, if it does so at all. */
    private static final long AFTER_FAILOVER_NANOS = TimeUnit.SECONDS.toNanos(10);

    private ImportEnd() {}

    /** @throws SlotsMovedException if the end will not arrive */
    static SlotImports.Outcome await(
            String name, Unit beginning, Generation generation, CopySession session, SlotTakeover.Copy copy)
            throws RetryLaterException, InterruptedException, IOException {
        CommandStream ahead = new CommandStream(
                generation.stream(), beginning.to(), beginning.databaseAfter(), CommandStream.MAX_BULK);
        String history = generation.historyAt(beginning.to());
        long read = beginning.to();
        long checkedAt = session.context().now();
        long sameHistoryAt = checkedAt;
        SlotImports.Outcome outcome = outcome(name, beginning);
        while (outcome == null) {
            boolean wasFull = session.source().isSpoolFull();
            Unit unit = ahead.next(POLL_NANOS);
            if (unit != null) {
                read = unit.to();
                outcome = outcome(name, unit);
            } else if (wasFull) {
                throw new SlotsMovedException("the spool has no room for the slots that a shard imports at once");
            }
            long now = session.context().now();
            if (outcome == null && now - checkedAt >= POLL_NANOS) {
                checkedAt = now;
                copy.check();
                if (generation.historyAt(read).equals(history)) {
                    sameHistoryAt = now;
                } else if (now - sameHistoryAt > AFTER_FAILOVER_NANOS) {
                    throw new SlotsMovedException("a shard failed over while it imported whole slots at once");
                }
            }
        }
        return outcome;
    }

    private static SlotImports.@Nullable Outcome outcome(String name, Unit unit) {
        for (int i = 0; i < unit.count(); i++) {
            if (SlotImportEvent.isOne(unit.command(i))) {
                SlotImportEvent event = SlotImportEvent.of(unit.command(i));
                if (event.ends(name)) {
                    return new SlotImports.Outcome(event.kind() == SlotImportEvent.Kind.SUCCEEDED, unit.to());
                }
            }
        }
        return null;
    }
}
