package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.CommandProbe;
import dev.lockstep.sync.internal.transfer.server.CommandStats;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/** Detects from {@code INFO commandstats} whether another client has paused or unpaused a primary. Thread-safe. */
final class ForeignPauseDetector {
    /* A server has a single pause for all clients, so CLIENT UNPAUSE would also end a pause that another cut-over relies on. The caller
     * therefore unpauses only if isOnlyPauser(): no pause was active when this object was created, and every CLIENT PAUSE since came
     * from this process. Where that cannot be determined, the caller lets its short pause expire. */

    private static final String PAUSE = "client|pause";
    private static final String UNPAUSE = "client|unpause";
    private static final Duration WRITE_PROBE_TIMEOUT = Duration.ofSeconds(2);

    private final long initialPauseCount;
    private final boolean wasKnownUnpaused;
    private final AtomicLong ownPauses = new AtomicLong();

    private ForeignPauseDetector(long initialPauseCount, boolean wasKnownUnpaused) {
        this.initialPauseCount = initialPauseCount;
        this.wasKnownUnpaused = wasKnownUnpaused;
    }

    /** @param slot one that the primary serves */
    static ForeignPauseDetector create(ServerAccess source, ServerConnection primary, int slot)
            throws RetryLaterException, InterruptedException {
        Map<String, Long> calls = callCounts(primary.callOrError(RespCommand.INFO_COMMANDSTATS));
        // Redis 6.2 does not count subcommands.
        boolean countsPauses = calls.keySet().stream().anyMatch(name -> name.startsWith("client|"));
        long pauses = calls.getOrDefault(PAUSE, 0L);
        boolean isUnpaused = countsPauses && (pauses == 0 || acceptsWrites(source, primary, slot));
        return new ForeignPauseDetector(pauses, isUnpaused);
    }

    private static boolean acceptsWrites(ServerAccess source, ServerConnection primary, int slot)
            throws InterruptedException {
        try (ServerConnection probe = source.probe(primary.node(), WRITE_PROBE_TIMEOUT)) {
            return probe.callOrError(CommandProbe.harmlessWrite(slot)) instanceof Reply.Count;
        } catch (RetryLaterException e) {
            return false;
        }
    }

    /** Counts the reply to a CLIENT PAUSE of this process. */
    void onOwnPauseReply(Reply reply) {
        if (reply instanceof Reply.Status) {
            ownPauses.incrementAndGet();
        }
    }

    /** Whether only this process has paused the primary, by its reply to INFO commandstats. */
    boolean isOnlyPauser(Reply counters) {
        return wasKnownUnpaused && callCounts(counters).getOrDefault(PAUSE, 0L) - initialPauseCount == ownPauses.get();
    }

    /** How often any client has ended a pause, by a reply to INFO commandstats. */
    static long unpauseCount(Reply counters) {
        return callCounts(counters).getOrDefault(UNPAUSE, 0L);
    }

    private static Map<String, Long> callCounts(Reply counters) {
        return CommandStats.calls(counters.info().text());
    }
}
