package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.SlotImportEvent;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SlotsMovedException;
import dev.lockstep.topology.SlotRange;
import java.io.IOException;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;

/** Follows the slots that one source shard imports at once, by rewriting the units of its stream. Confined to one thread. */
final class SlotImports {
    /* While slots move from shard A to shard B, A still serves them, and its stream has their writes. Between two markers, B
     * replicates commands that create each key, and then repeats A's writes. After a successful move on Valkey, A replicates an
     * UNLINK for each key, which looks like a client's. So the copy must apply all of A's stream first, and then take the keys from
     * B's stream.
     *
     * At the beginning, B's copy therefore looks ahead in its spool for the end. If the move fails, it skips the imported commands. If
     * the move succeeds, it takes the slots over as Custody describes, flushes them in the target, and applies the imported commands
     * like any others. Until it has done so, the target lacks those keys, and B's copy is behind.
     *
     * Nothing of this is stored. The shard's record stays before the beginning until the end is applied, so a later session reads the
     * beginning again. The checkpoints keep it from flushing or applying anything twice. */

    private static final CommandWords NOTHING = CommandWords.of("PING");

    /**
     * How a move ends.
     *
     * @param offset the end of the unit that says so
     */
    record Outcome(boolean succeeded, long offset) {}

    /** What following an import needs from the shard's copy. */
    interface Copy {
        /** Waits until the stream has the end of a move that begins in this unit. */
        Outcome outcome(String name, Unit beginning) throws RetryLaterException, InterruptedException, IOException;

        /** Waits until the shard's stream covers the slots. */
        void takeOver(BitSet slots) throws RetryLaterException, InterruptedException;

        /** Whether the shard's stream covers a slot. */
        boolean has(int slot);

        /** Whether it writes expiry times with grace. */
        boolean delaysExpiry();
    }

    private final Copy copy;
    /** The moves that have begun and not ended, each with the slots whose commands are skipped. */
    private final Map<String, BitSet> open = new HashMap<>();
    /** The slots of failed moves. Valkey replicates the removal of what it had imported. */
    private final BitSet abandoned = new BitSet();

    private long heldFrom;
    private long heldTo = -1;

    SlotImports(Copy copy) {
        this.copy = copy;
    }

    /** Whether the caller must have applied all earlier units before it passes this one to {@link #follow}. */
    static boolean hasEvent(Unit unit) {
        for (int i = 0; i < unit.count(); i++) {
            if (SlotImportEvent.isOne(unit.command(i))) {
                return true;
            }
        }
        return false;
    }

    /**
     * The unit as it is to be applied. Units must come in stream order.
     *
     * @throws SlotsMovedException if the move cannot be followed
     */
    Unit follow(Unit unit) throws RetryLaterException, InterruptedException, IOException {
        Unit followed = unit;
        for (int i = 0; i < unit.count(); i++) {
            CommandWords words = unit.command(i);
            if (SlotImportEvent.isOne(words)) {
                followed = followed.with(i, replacement(SlotImportEvent.of(words), unit));
            } else if (isSkipped(words)) {
                followed = followed.with(i, NOTHING);
            }
        }
        return followed;
    }

    /** The latest offset from which a later session may read the stream, if the target holds everything up to the frontier. */
    long resumable(long frontier) {
        return frontier < heldTo ? Math.min(frontier, heldFrom) : frontier;
    }

    private CommandWords replacement(SlotImportEvent event, Unit unit)
            throws RetryLaterException, InterruptedException, IOException {
        boolean canFollow = switch (event.kind()) {
            case BEGUN, LEAVING -> true;
            case SUCCEEDED -> open.remove(event.name()) != null;
            case FAILED -> {
                open.remove(event.name()); // without its beginning, the gate has checked its commands
                yield true;
            }
            case OTHER -> !open.isEmpty();
        };
        if (!canFollow) {
            throw new SlotsMovedException("the source moves whole slots at once, and the stream lacks the beginning of"
                    + " that move (offset " + unit.to() + ")");
        }
        return event.kind() == SlotImportEvent.Kind.BEGUN && !open.containsKey(event.name())
                ? begin(event, unit)
                : NOTHING;
    }

    private CommandWords begin(SlotImportEvent event, Unit unit)
            throws RetryLaterException, InterruptedException, IOException {
        if (!copy.delaysExpiry()) {
            // What follows will be applied late. So end this session: a new one writes expiry times with grace.
            throw new RetryLaterException(
                    "the shard imports whole slots at once, and its copy waits for the end of that");
        }
        Outcome outcome = copy.outcome(event.name(), unit);
        heldFrom = unit.from() < heldTo ? heldFrom : unit.from();
        heldTo = Math.max(heldTo, outcome.offset());
        BitSet slots = SlotRange.toSet(event.slots());
        if (!outcome.succeeded()) {
            open.put(event.name(), slots);
            abandoned.or(slots);
            return NOTHING;
        }
        copy.takeOver(slots);
        open.put(event.name(), new BitSet());
        abandoned.andNot(slots);
        return event.flush();
    }

    private boolean isSkipped(CommandWords words) {
        ReplicatedCommand command = abandoned.isEmpty() ? null : ReplicatedCommand.of(words);
        int[] keys = command == null ? new int[0] : command.keys().ifAny(words);
        if (keys.length == 0) {
            return false;
        }
        int slot = words.slot(keys[0]); // a cluster's command has its keys in one slot
        if (!abandoned.get(slot)) {
            return false;
        }
        boolean removes = command == ReplicatedCommand.DEL || command == ReplicatedCommand.UNLINK;
        if (open.values().stream().anyMatch(slots -> slots.get(slot)) || (removes && !copy.has(slot))) {
            return true;
        }
        abandoned.clear(slot); // the slot now arrives by an ordinary migration
        return false;
    }
}
