package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.sync.internal.transfer.apply.TargetCommand;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Queues the units of one source shard's replication stream until the target has committed them, in one ordered queue per target slot.
 * Confined to one thread.
 *
 * <p>A target that is not sharded has one queue, that of slot 0.
 *
 * @param <N> a node of the target
 */
final class ApplyQueue<N> {
    /* Each target slot has a checkpoint, written in the same transaction as the data: the end offset of the last unit that the slot has
     * applied. Slots commit independently, so after a crash their checkpoints differ. The stream is then read again from the applied
     * offset, the highest offset that all slots have passed. A slot skips the units up to its checkpoint. So no unit is lost or applied
     * twice, whichever process died.
     *
     * A slot has only one transaction in flight. Otherwise the target could refuse the first, say for lack of memory, and execute the
     * second, whose checkpoint would claim the first one's data. Commands that arrive meanwhile go together into the next transaction. */

    /** The heap that a queued command takes in addition to its arguments. */
    static final int COMMAND_OVERHEAD_BYTES = 300;

    private static final int SLOTS_PER_PAGE = 128;
    private static final SlotQueue[] EMPTY_PAGE = new SlotQueue[SLOTS_PER_PAGE];

    /** Commands of a unit that belong to one slot. */
    private static final class Part {
        final PendingUnit unit;
        final List<TargetCommand> commands;
        final int bytes;

        /** The next part in the same slot's queue. */
        @Nullable
        Part next;

        Part(PendingUnit unit, List<TargetCommand> commands, int bytes) {
            this.unit = unit;
            this.commands = commands;
            this.bytes = bytes;
        }
    }

    /** A unit, or one step of it, that some of its slots have not committed yet. */
    private static final class PendingUnit {
        final long endOffset;
        final boolean isWholeUnit;
        int uncommittedParts;

        PendingUnit(long endOffset, boolean isWholeUnit) {
            this.endOffset = endOffset;
            this.isWholeUnit = isWholeUnit;
        }
    }

    private static final class SlotQueue {
        final int slot;
        /** The slots of this slot's node that are ready to send; the same object as in {@code readyByNode}. */
        final ArrayDeque<SlotQueue> nodeReadyQueue;

        @Nullable
        Part first;

        @Nullable
        Part last;

        long checkpoint;
        boolean inFlight;

        SlotQueue(int slot, long checkpoint, ArrayDeque<SlotQueue> nodeReadyQueue) {
            this.nodeReadyQueue = nodeReadyQueue;
            this.slot = slot;
            this.checkpoint = checkpoint;
        }
    }

    /** The commands that one slot commits together, from the first {@code parts} of its queue, with {@code endOffset} as checkpoint. */
    record Transaction(int slot, List<TargetCommand> commands, long endOffset, int parts) {}

    /** The queue of each slot, in a two-level array whose pages are allocated on demand, since a shard writes to only some of the slots. */
    private final @Nullable SlotQueue[][] queues = new SlotQueue[KeySlot.COUNT / SLOTS_PER_PAGE][];

    /** For each node, its slots that have commands and no transaction in flight. */
    private final Map<N, ArrayDeque<SlotQueue>> readyByNode = new HashMap<>();

    private final IntFunction<N> nodeOf;
    private final ArrayDeque<PendingUnit> units = new ArrayDeque<>(); // in stream order
    /** The checkpoints beyond the start offset that earlier sessions (before a reconnect or restart) have left. */
    private final TreeSet<Long> restoredCheckpoints = new TreeSet<>();

    private final int maxCommands;
    private long maxRestoredCheckpoint = -1;
    private long appliedOffset;
    private long bytes;
    private long commandCount;

    /**
     * Creates an empty queue.
     *
     * @param appliedOffset the stream offset up to which all slots have applied every unit
     * @param maxCommands the limit on commands when several units are batched into one transaction; a single larger unit is not split
     * @param nodeOf the owner of each slot
     */
    ApplyQueue(long appliedOffset, int maxCommands, IntFunction<N> nodeOf) {
        this.nodeOf = nodeOf;
        Arrays.fill(queues, EMPTY_PAGE);
        this.appliedOffset = appliedOffset;
        this.maxCommands = maxCommands;
    }

    /** Sets a slot's checkpoint as read from the target. Call it before the first unit. */
    void restoreCheckpoint(int slot, long offset) {
        if (offset > appliedOffset) { // a lower checkpoint would not skip any future unit
            newQueue(slot, offset);
            restoredCheckpoints.add(offset);
            maxRestoredCheckpoint = Math.max(maxRestoredCheckpoint, offset);
        }
    }

    @SuppressWarnings("ReferenceEquality")
    private SlotQueue newQueue(int slot, long checkpoint) {
        if (queues[slot / SLOTS_PER_PAGE] == EMPTY_PAGE) {
            queues[slot / SLOTS_PER_PAGE] = new SlotQueue[SLOTS_PER_PAGE];
        }
        SlotQueue queue = new SlotQueue(
                slot, checkpoint, readyByNode.computeIfAbsent(nodeOf.apply(slot), node -> new ArrayDeque<>()));
        queues[slot / SLOTS_PER_PAGE][slot % SLOTS_PER_PAGE] = queue;
        return queue;
    }

    private @Nullable SlotQueue queueOf(int slot) {
        return queues[slot / SLOTS_PER_PAGE][slot % SLOTS_PER_PAGE];
    }

    /** Whether an earlier session has left a checkpoint inside this unit, which shows that it applied the unit in steps. */
    boolean hasStepWithin(long startOffset, long endOffset) {
        Long next = mayHaveApplied(startOffset) ? restoredCheckpoints.higher(startOffset) : null;
        return next != null && next < endOffset;
    }

    /** Whether an earlier session has brought any slot as far as this offset. */
    boolean mayHaveApplied(long offset) {
        return offset <= maxRestoredCheckpoint;
    }

    /** Whether a slot has already applied the unit that ends at this offset. */
    boolean hasApplied(int slot, long endOffset) {
        SlotQueue queue = queueOf(slot);
        return queue != null && queue.checkpoint >= endOffset;
    }

    /**
     * Queues the next unit.
     *
     * @param endOffset the unit's end offset, higher than that of all earlier units
     * @param bySlot the unit's commands by target slot; empty if it changes nothing
     */
    void add(long endOffset, Map<Integer, List<TargetCommand>> bySlot) {
        add(new PendingUnit(endOffset, /* isWholeUnit= */ true), bySlot);
    }

    /**
     * Queues one step of a unit that is applied in several steps, such as a cross-slot command. The stream cannot resume within a unit, so
     * a step does not advance the applied offset. The caller must add the unit's end too.
     *
     * @param endOffset an offset within the unit, higher than all earlier ones
     */
    void addStep(long endOffset, Map<Integer, List<TargetCommand>> bySlot) {
        add(new PendingUnit(endOffset, /* isWholeUnit= */ false), bySlot);
    }

    private void add(PendingUnit unit, Map<Integer, List<TargetCommand>> bySlot) {
        bySlot.forEach((slot, commands) -> {
            SlotQueue queue = queueOf(slot);
            if (queue == null) {
                queue = newQueue(slot, appliedOffset);
            }
            if (queue.checkpoint < unit.endOffset) { // otherwise an earlier session has applied this part
                int size = 0;
                for (TargetCommand command : commands) {
                    size += command.sizeBytes();
                }
                unit.uncommittedParts++;
                bytes += size;
                commandCount += commands.size();
                Part part = new Part(unit, commands, size);
                if (queue.last == null) { // parts stay queued until committed, so none is in flight
                    queue.first = part;
                    queue.nodeReadyQueue.add(queue);
                } else {
                    queue.last.next = part;
                }
                queue.last = part;
            }
        });
        if (unit.uncommittedParts > 0 || !units.isEmpty()) {
            units.add(unit);
        } else if (unit.isWholeUnit) {
            appliedOffset = unit.endOffset;
        }
    }

    /** Takes a node's next transactions, at most one for each slot, and marks them as in flight. Only the last may exceed the bounds. */
    List<Transaction> take(N node, long maxBytes, long maxTotalCommands) {
        ArrayDeque<SlotQueue> slots = readyByNode.get(node);
        List<Transaction> taken = new ArrayList<>();
        int size = 0;
        long totalCommands = 0;
        while (slots != null && !slots.isEmpty() && size < maxBytes && totalCommands < maxTotalCommands) {
            SlotQueue queue = slots.remove();
            List<TargetCommand> commands = new ArrayList<>(2);
            int parts = 0;
            long endOffset = queue.checkpoint;
            for (Part part = queue.first; part != null; part = part.next) {
                if (parts > 0
                        && (commands.size() + part.commands.size() > maxCommands
                                || size > maxBytes
                                || totalCommands >= maxTotalCommands)) {
                    break;
                }
                for (int i = 0; i < part.commands.size(); i++) {
                    commands.add(part.commands.get(i));
                }
                size += part.bytes;
                totalCommands += part.commands.size();
                endOffset = part.unit.endOffset;
                parts++;
            }
            queue.inFlight = true;
            taken.add(new Transaction(queue.slot, commands, endOffset, parts));
        }
        return taken;
    }

    /** The nodes that have ever had a command. */
    Set<N> nodes() {
        return readyByNode.keySet();
    }

    /** Records that the target has committed a transaction from {@link #take}. */
    void onCommitted(Transaction transaction) {
        SlotQueue queue = queueOf(transaction.slot());
        if (queue == null || !queue.inFlight) {
            throw new IllegalStateException(
                    "Internal error: slot " + transaction.slot() + " has no transaction in progress");
        }
        for (int i = 0; i < transaction.parts(); i++) {
            Part part = Objects.requireNonNull(queue.first);
            queue.first = part.next;
            part.next = null; // or a dead part in the GC's old generation would keep later ones alive
            part.unit.uncommittedParts--;
            bytes -= part.bytes;
        }
        commandCount -= transaction.commands().size();
        queue.checkpoint = transaction.endOffset();
        queue.inFlight = false;
        if (queue.first == null) {
            queue.last = null;
        } else {
            queue.nodeReadyQueue.add(queue);
        }
        // The applied offset passes the oldest units that all their slots have committed.
        for (PendingUnit first = units.peek(); first != null && first.uncommittedParts == 0; first = units.peek()) {
            appliedOffset = first.isWholeUnit ? first.endOffset : appliedOffset;
            units.remove();
        }
    }

    /** The stream offset up to which all slots have applied every unit. */
    long appliedOffset() {
        return appliedOffset;
    }

    /** The approximate heap size of the commands that are queued or in flight. */
    long heapBytes() {
        return bytes + COMMAND_OVERHEAD_BYTES * Math.max(commandCount, units.size());
    }

    /** Whether nothing of these slots waits or is in flight. */
    boolean isEmpty(Set<Integer> slots) {
        for (int slot : slots) {
            SlotQueue queue = queueOf(slot);
            if (queue != null && queue.first != null) {
                return false;
            }
        }
        return true;
    }

    /** Whether nothing waits or is in flight. */
    boolean isEmpty() {
        return units.isEmpty();
    }
}
