package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.ReplicationUnit;
import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.command.SlotImportEvent;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SlotsMovedException;
import dev.lockstep.topology.SlotRange;
import java.io.IOException;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;

/**
 * Lets the copy of one source shard follow atomic slot migrations (CLUSTER SYNCSLOTS) into that shard, by rewriting the units (commands or
 * transactions) of its replication stream. Such a migration is called an import or a move here. Its start and end appear in the stream as
 * marker commands. Confined to one thread.
 */
final class SlotImports {
    /* While slots move from shard A to shard B, A still serves them, and its stream has their writes. Between two markers, B replicates
     * commands that create each key, and then repeats A's writes. After a successful move on Valkey, A replicates an UNLINK for each key,
     * which looks like a client's. So the copy must apply all of A's stream first, and then take the keys from B's stream.
     *
     * At the start marker, B's copy therefore reads ahead in its buffered stream for the end. If the move fails, it skips the imported
     * commands. If the move succeeds, it waits for A's copy and takes the slots over, flushes them in the target, and applies the imported
     * commands like any others. Until it has done so, the target lacks those keys, and B's copy is behind.
     *
     * Nothing of this is stored. The resume offset stays before the start until the end is applied, so a later session reads the start
     * again. The per-slot checkpoints keep it from flushing or applying anything twice. */

    private static final RespCommand NO_OP = RespCommand.of("PING");

    /**
     * The result of an import.
     *
     * @param offset the end offset of the unit with the end marker
     */
    record Outcome(boolean succeeded, long offset) {}

    /** What following an import needs from the shard's copy. */
    interface ImportCallbacks {
        /** Waits until the stream has the end of a move that begins in this unit. */
        Outcome awaitOutcome(String importName, ReplicationUnit startUnit)
                throws RetryLaterException, InterruptedException, IOException;

        /**
         * Waits until the previous owner's commands on these slots have been applied. From then on, their writes are taken from this
         * shard's stream.
         */
        void takeOver(BitSet slots) throws RetryLaterException, InterruptedException;

        /** Whether the slot's writes are currently taken from this shard's stream. */
        boolean coversSlot(int slot);

        /**
         * Whether the copy is postponing expiry times, as it does while it lags, so that keys do not expire before their later commands
         * arrive.
         */
        boolean delaysExpiry();
    }

    private final ImportCallbacks callbacks;
    /**
     * The running imports by name, each with the slots whose commands are skipped: all its slots if it is going to fail, otherwise none.
     */
    private final Map<String, BitSet> skippedSlotsByImport = new HashMap<>();
    /** The slots of failed moves. Valkey replicates the removal of what it had imported. */
    private final BitSet failedSlots = new BitSet();

    private long importStartOffset;
    private long importEndOffset = -1;

    SlotImports(ImportCallbacks callbacks) {
        this.callbacks = callbacks;
    }

    /** Whether the unit has an import marker. If so, the caller must apply all earlier units before passing it to {@link #rewrite}. */
    static boolean hasEvent(ReplicationUnit unit) {
        for (int i = 0; i < unit.commandCount(); i++) {
            if (SlotImportEvent.isEvent(unit.command(i))) {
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
    ReplicationUnit rewrite(ReplicationUnit unit) throws RetryLaterException, InterruptedException, IOException {
        ReplicationUnit rewritten = unit;
        for (int i = 0; i < unit.commandCount(); i++) {
            RespCommand args = unit.command(i);
            if (SlotImportEvent.isEvent(args)) {
                rewritten = rewritten.withCommand(i, replacement(SlotImportEvent.parse(args), unit));
            } else if (isSkipped(args)) {
                rewritten = rewritten.withCommand(i, NO_OP);
            }
        }
        return rewritten;
    }

    /**
     * Returns the offset from which to resume after a reconnect: the applied offset, or the start of an import that is only partly applied.
     */
    long resumeOffset(long appliedOffset) {
        return appliedOffset < importEndOffset ? Math.min(appliedOffset, importStartOffset) : appliedOffset;
    }

    /**
     * Returns the command to apply in place of a marker: a flush of the slots at the start of a successful import, and otherwise a no-op.
     */
    private RespCommand replacement(SlotImportEvent event, ReplicationUnit unit)
            throws RetryLaterException, InterruptedException, IOException {
        // A success marker or a progress marker (OTHER) can be handled only if the import's start was seen. LEAVING
        // concerns slots that this shard exports.
        boolean canFollow = switch (event.kind()) {
            case BEGUN, LEAVING -> true;
            case SUCCEEDED -> skippedSlotsByImport.remove(event.name()) != null;
            case FAILED -> {
                // if the start was missed, its commands were ordered as in a normal migration
                skippedSlotsByImport.remove(event.name());
                yield true;
            }
            case OTHER -> !skippedSlotsByImport.isEmpty();
        };
        if (!canFollow) {
            throw new SlotsMovedException("the source moves whole slots at once, and the stream lacks the beginning of"
                    + " that move (offset " + unit.endOffset() + ")");
        }
        return event.kind() == SlotImportEvent.Kind.BEGUN && !skippedSlotsByImport.containsKey(event.name())
                ? begin(event, unit)
                : NO_OP;
    }

    private RespCommand begin(SlotImportEvent event, ReplicationUnit unit)
            throws RetryLaterException, InterruptedException, IOException {
        if (!callbacks.delaysExpiry()) {
            // The following commands will be applied late. So force a reconnect, after which the copy extends expiry
            // times.
            throw new RetryLaterException(
                    "the shard imports whole slots at once, and its copy waits for the end of that");
        }
        Outcome outcome = callbacks.awaitOutcome(event.name(), unit);
        // Overlapping imports share the start offset of the first.
        importStartOffset = unit.startOffset() < importEndOffset ? importStartOffset : unit.startOffset();
        importEndOffset = Math.max(importEndOffset, outcome.offset());
        BitSet slots = SlotRange.toSet(event.slots());
        if (!outcome.succeeded()) {
            skippedSlotsByImport.put(event.name(), slots);
            failedSlots.or(slots);
            return NO_OP;
        }
        callbacks.takeOver(slots);
        skippedSlotsByImport.put(event.name(), new BitSet());
        failedSlots.andNot(slots);
        return event.flushCommand();
    }

    /** Whether the command belongs to a failed import: it is either imported data, or the later deletion of that data. */
    private boolean isSkipped(RespCommand args) {
        ReplicatedCommand command = failedSlots.isEmpty() ? null : ReplicatedCommand.of(args);
        int[] keys = command == null ? new int[0] : command.keyPositions().indexesOrEmpty(args);
        if (keys.length == 0) {
            return false;
        }
        int slot = args.slot(keys[0]); // a cluster's command has its keys in one slot
        if (!failedSlots.get(slot)) {
            return false;
        }
        boolean isDelete = command == ReplicatedCommand.DEL || command == ReplicatedCommand.UNLINK;
        if (skippedSlotsByImport.values().stream().anyMatch(slots -> slots.get(slot))
                || (isDelete && !callbacks.coversSlot(slot))) {
            return true;
        }
        failedSlots.clear(slot); // the slot now arrives by an ordinary migration
        return false;
    }
}
