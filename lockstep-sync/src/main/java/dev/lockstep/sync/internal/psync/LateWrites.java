package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.TargetCommand;
import dev.lockstep.sync.internal.command.CommandExpiry;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Puts keys in doubt that expired in the target before a write reached them. Only a far copy does so. Confined to one thread. */
final class LateWrites {
    /* The source may write to a key in its last millisecond. No lag is short enough for that, and no reply shows it: INCR and
     * PEXPIREAT succeed, because the target creates the key again. That is rare with a near target, and common with a far one. So a far
     * copy remembers the times that it has written. The source replicates a deletion before it writes to a key that has expired. So a
     * write without one has found the key at the source, and may have missed it in the target if its time has passed. */

    private static final Logger LOG = LoggerFactory.getLogger(LateWrites.class);

    private final CopySession session;
    private final ExpiryTable table;
    private final KeysInDoubt doubts;
    private boolean watches;
    private boolean hasTriedToRead;
    private boolean mayRead = true;
    /** By how much the target's clock is ahead of this machine's, at most. */
    private long clockAhead;

    /** @param table outlives the session */
    LateWrites(CopySession session, ExpiryTable table, KeysInDoubt doubts) {
        this.session = session;
        this.table = table;
        this.doubts = doubts;
    }

    /** Begins to watch, for the rest of the session, once the copy is far. */
    void watchIfFar() throws RetryLaterException, InterruptedException {
        if (!watches && (table.isScanned() || session.trips().isFar())) {
            long before = session.context().wallClock().getAsLong();
            long micros =
                    session.primaries().records().ask("INFO", "server").info().number("server_time_usec", -1);
            clockAhead = micros < 0 ? 0 : micros / 1_000 - before;
            watches = true;
        }
    }

    /** Whether it lacks the times of the keys that the target had before. */
    boolean needsScan() {
        return watches && !table.isScanned();
    }

    /** A scan that began while it {@link #needsScan needed one} has {@link #note noted} all keys. */
    void scanned() {
        table.scanned();
    }

    /** @param time at which the key expires in the target; negative if it does not */
    void note(DatabaseKey key, long time) {
        if (watches) {
            table.put(key.database(), key.name(), time, now());
        }
    }

    /** The target has executed these commands, in this order. */
    void committed(List<TargetCommand> commands) throws InterruptedException {
        if (watches) {
            long now = now();
            for (TargetCommand each : commands) {
                ReplicatedCommand command = ReplicatedCommand.of(each.words());
                if (command != null) {
                    follow(command, each.words(), each.database(), now);
                }
            }
        }
    }

    private void follow(ReplicatedCommand command, CommandWords words, int database, long now)
            throws InterruptedException {
        int[] places = command.keys().ifAny(words);
        Set<Integer> replaced = PossiblyExpiredKeys.replaced(command, words, places);
        long set = command == ReplicatedCommand.HPEXPIREAT || command == ReplicatedCommand.HSETEX
                ? ExpiryTable.UNKNOWN // a field's time
                : CommandExpiry.of(command, words).orElse(ExpiryTable.UNKNOWN);
        for (int place : places) {
            long time = table.remove(database, words.view(place));
            if (replaced.contains(place)) {
                time = ExpiryTable.UNKNOWN;
            } else if (time != ExpiryTable.UNKNOWN && time <= now) {
                doubt(DatabaseKey.of(database, words.bytes(place)));
            }
            if (set != ExpiryTable.UNKNOWN || command == ReplicatedCommand.PERSIST) {
                time = set;
            }
            if (PossiblyExpiredKeys.movesTime(command)) {
                set = time; // the second key gets the time of the first
            }
            if (time != ExpiryTable.UNKNOWN) {
                table.put(database, words.view(place), time, now);
            }
        }
    }

    /** If the source lets no key be read, each doubt would cost a full copy. */
    private void doubt(DatabaseKey key) throws InterruptedException {
        if (!hasTriedToRead) {
            hasTriedToRead = true;
            try {
                new MappedKeys(session.reader(), session.context().selection()).read(List.of(key));
            } catch (DivergenceException e) {
                mayRead = false;
                LOG.warn("Keys that expire in the target just before a write to them may differ: {}", e.getMessage());
            } catch (RetryLaterException e) {
                // the repair tries again
            }
        }
        if (mayRead) {
            doubts.add(key);
        }
    }

    private long now() {
        return session.context().wallClock().getAsLong() + clockAhead;
    }
}
