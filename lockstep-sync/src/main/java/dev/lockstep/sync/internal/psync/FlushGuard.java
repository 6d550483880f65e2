package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.source.AbandonmentWatcher;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Shard;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Keeps the flush of a server that the application does not use from emptying the target. Confined to one thread. */
final class FlushGuard {

    private final CopySession session;
    private final Generation generation;
    private final AbandonmentWatcher abandonment;
    private final Supplier<@Nullable Shard> shard;
    private final Selection selection;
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
        this.selection = session.context().selection().atSource();
        this.isStandalone = session.reader().deployment().mode() == Deployment.Mode.STANDALONE;
    }

    /** Whether {@link #check} must precede this unit. */
    boolean appliesTo(Unit unit) {
        for (int i = 0; isStandalone && i < unit.count(); i++) {
            CommandWords words = unit.command(i);
            if (words.is(0, "FLUSHALL") || (words.is(0, "FLUSHDB") && selection.hasDatabase(unit.database(i)))) {
                return true;
            }
        }
        return false;
    }

    /** @throws RetryLaterException if the flush must wait. The next session resumes before it, or makes a full copy */
    void check() throws RetryLaterException, InterruptedException {
        abandonment.checkBeforeFlush();
        // When the copy has returned to the URI's server, as after a restart, the spool still holds the other's flush.
        Shard current = shard.get();
        Set<String> histories = current == null ? Set.of() : ShardNodes.histories(current);
        if (!histories.isEmpty()
                && !histories.contains(generation.history())
                && !session.source().isStreaming()) {
            session.source().abandon(generation, "it has another history");
            throw new RetryLaterException("the source has begun another history");
        }
        session.source().check(generation);
    }
}
