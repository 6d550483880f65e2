package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.CommandStats;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/** Knows whether another client has paused or unpaused one primary, as far as its command counters tell. Thread-safe. */
final class OtherPauses {
    /* A server has one pause for all its clients, so CLIENT UNPAUSE would also end the pause that another cut-over has promised.
     * It is sent only if no pause ran when this object was made, and each CLIENT PAUSE since was this process's own. A server that
     * cannot tell, such as Redis 6.2, is left to end the short pause by itself. */

    static final CommandWords COUNTERS = CommandWords.of("INFO", "commandstats");
    private static final String PAUSE = "client|pause";
    private static final String UNPAUSE = "client|unpause";
    private static final Duration BLOCKED_AFTER = Duration.ofSeconds(2);

    private final long pausesBefore;
    private final boolean wasSurelyFree;
    private final AtomicLong ownPauses = new AtomicLong();

    private OtherPauses(long pausesBefore, boolean wasSurelyFree) {
        this.pausesBefore = pausesBefore;
        this.wasSurelyFree = wasSurelyFree;
    }

    /** @param slot one that the primary serves */
    static OtherPauses at(ServerAccess source, ServerConnection primary, int slot)
            throws RetryLaterException, InterruptedException {
        Map<String, Long> calls = calls(primary.askOrError(COUNTERS));
        boolean countsPauses = calls.keySet().stream().anyMatch(name -> name.startsWith("client|"));
        long pauses = calls.getOrDefault(PAUSE, 0L);
        return new OtherPauses(pauses, countsPauses && (pauses == 0 || takesWrites(source, primary, slot)));
    }

    /** A pause of writes also blocks PFCOUNT, which changes nothing if its key is missing. */
    static CommandWords harmlessWrite(int slot) {
        return CommandWords.of("PFCOUNT", OwnKeys.UNNAMED.checkpoints(slot) + ":none");
    }

    private static boolean takesWrites(ServerAccess source, ServerConnection primary, int slot)
            throws InterruptedException {
        try (ServerConnection probe = source.probe(primary.node(), BLOCKED_AFTER)) {
            return probe.askOrError(harmlessWrite(slot)) instanceof Reply.Count;
        } catch (RetryLaterException e) {
            return false;
        }
    }

    /** Counts the reply to a CLIENT PAUSE of this process. */
    void countOwn(Reply reply) {
        if (reply instanceof Reply.Status) {
            ownPauses.incrementAndGet();
        }
    }

    /** Whether only this process has paused the primary, by its reply to {@link #COUNTERS}. */
    boolean areNone(Reply counters) {
        return wasSurelyFree && calls(counters).getOrDefault(PAUSE, 0L) - pausesBefore == ownPauses.get();
    }

    /** How often any client has ended a pause, by a reply to {@link #COUNTERS}. */
    static long unpauses(Reply counters) {
        return calls(counters).getOrDefault(UNPAUSE, 0L);
    }

    private static Map<String, Long> calls(Reply counters) {
        return CommandStats.calls(counters.info().text());
    }
}
