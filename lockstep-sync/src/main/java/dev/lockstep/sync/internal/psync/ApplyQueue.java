package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.TargetCommand;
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
 * The units of one source shard that the target does not hold yet, in one ordered queue for each target slot.
 * Confined to one thread.
 *
 * <p>A target that is not sharded has one queue, that of slot 0.
 *
 * @param <N> a node of the target
 */
final class ApplyQueue<N> {
    /* Each slot of the target has a checkpoint, written in the same transaction as the data: the end of the last unit that the slot
     * holds. Slots commit independently, so after a crash their checkpoints differ. The stream is then read again from the
     * frontier, the highest offset that all slots have passed. A slot skips the units up to its checkpoint. So no unit is lost or
     * applied twice, whichever process died.
     *
     * A slot has only one transaction in flight. Otherwise the target could refuse the first, say for lack of memory,
     * and execute the second, whose checkpoint would claim the first one's data. Commands that arrive meanwhile go
     * together into the next transaction. */

    /** What a waiting command takes of the heap beside its words. */
    static final int COMMAND_BYTES = 300;

    private static final int PAGE = 128;
    private static final SlotQueue[] NONE = new SlotQueue[PAGE];

    /** Commands of a unit that belong to one slot. */
    private static final class Part {
        final Pending unit;
        final List<TargetCommand> commands;
        final int bytes;

        /** The next one of its slot. */
        @Nullable
        Part next;

        Part(Pending unit, List<TargetCommand> commands, int bytes) {
            this.unit = unit;
            this.commands = commands;
            this.bytes = bytes;
        }
    }

    /** A unit, or one step of it, that is not yet held by all slots that it touches. */
    private static final class Pending {
        final long end;
        final boolean whole;
        int parts;

        Pending(long end, boolean whole) {
            this.end = end;
            this.whole = whole;
        }
    }

    private static final class SlotQueue {
        final int slot;
        final ArrayDeque<SlotQueue> readyOfItsNode;

        @Nullable
        Part first;

        @Nullable
        Part last;

        long holds;
        boolean inFlight;

        SlotQueue(int slot, long holds, ArrayDeque<SlotQueue> readyOfItsNode) {
            this.readyOfItsNode = readyOfItsNode;
            this.slot = slot;
            this.holds = holds;
        }
    }

    /** The commands that one slot commits together, with {@code end} as their checkpoint. */
    record Transaction(int slot, List<TargetCommand> commands, long end, int parts) {}

    /** By slot, in pages, since a shard writes to few of the slots. */
    private final @Nullable SlotQueue[][] queues = new SlotQueue[KeySlot.COUNT / PAGE][];

    /** For each node, its slots that have commands and no transaction in flight. */
    private final Map<N, ArrayDeque<SlotQueue>> ready = new HashMap<>();

    private final IntFunction<N> nodeOf;
    private final ArrayDeque<Pending> units = new ArrayDeque<>();
    /** The checkpoints that earlier sessions have left. */
    private final TreeSet<Long> earlierCheckpoints = new TreeSet<>();

    private final int mostCommands;
    private long latestEarlier = -1;
    private long frontier;
    private long bytes;
    private long commandCount;

    /**
     * @param frontier the offset up to which all slots hold everything
     * @param mostCommands how many commands of several units one transaction takes; a unit is never divided
     * @param nodeOf the owner of each slot
     */
    ApplyQueue(long frontier, int mostCommands, IntFunction<N> nodeOf) {
        this.nodeOf = nodeOf;
        Arrays.fill(queues, NONE);
        this.frontier = frontier;
        this.mostCommands = mostCommands;
    }

    /** Sets a slot's checkpoint as read from the target. Call it before the first unit. */
    void holds(int slot, long offset) {
        if (offset > frontier) { // no unit that is still to come ends before
            newQueue(slot, offset);
            earlierCheckpoints.add(offset);
            latestEarlier = Math.max(latestEarlier, offset);
        }
    }

    private SlotQueue newQueue(int slot, long holds) {
        if (queues[slot / PAGE] == NONE) {
            queues[slot / PAGE] = new SlotQueue[PAGE];
        }
        SlotQueue queue =
                new SlotQueue(slot, holds, ready.computeIfAbsent(nodeOf.apply(slot), node -> new ArrayDeque<>()));
        queues[slot / PAGE][slot % PAGE] = queue;
        return queue;
    }

    private @Nullable SlotQueue queueOf(int slot) {
        return queues[slot / PAGE][slot % PAGE];
    }

    /** Whether an earlier session has left a checkpoint inside this unit, which shows that it applied the unit in steps. */
    boolean hasStepWithin(long from, long to) {
        Long next = mayHoldAlready(from) ? earlierCheckpoints.higher(from) : null;
        return next != null && next < to;
    }

    /** Whether an earlier session has brought any slot as far as this offset. */
    boolean mayHoldAlready(long offset) {
        return offset <= latestEarlier;
    }

    /** Whether a slot already holds a unit that ends there. */
    boolean holdsAlready(int slot, long end) {
        SlotQueue queue = queueOf(slot);
        return queue != null && queue.holds >= end;
    }

    /**
     * Takes the next unit.
     *
     * @param end its end, beyond that of all before it
     * @param bySlot its commands; none if it changes nothing
     */
    void add(long end, Map<Integer, List<TargetCommand>> bySlot) {
        add(new Pending(end, true), bySlot);
    }

    /**
     * Takes one step of a unit that has several. The stream cannot resume within a unit, so the frontier does not stop there. The
     * caller must add the unit's end too.
     *
     * @param end an offset within the unit, beyond that of all before it
     */
    void addStep(long end, Map<Integer, List<TargetCommand>> bySlot) {
        add(new Pending(end, false), bySlot);
    }

    private void add(Pending unit, Map<Integer, List<TargetCommand>> bySlot) {
        bySlot.forEach((slot, commands) -> {
            SlotQueue queue = queueOf(slot);
            if (queue == null) {
                queue = newQueue(slot, frontier);
            }
            if (queue.holds < unit.end) {
                int size = 0;
                for (TargetCommand command : commands) {
                    size += command.bytes();
                }
                unit.parts++;
                bytes += size;
                commandCount += commands.size();
                Part part = new Part(unit, commands, size);
                if (queue.last == null) {
                    queue.first = part;
                    queue.readyOfItsNode.add(queue);
                } else {
                    queue.last.next = part;
                }
                queue.last = part;
            }
        });
        if (unit.parts > 0 || !units.isEmpty()) {
            units.add(unit);
        } else if (unit.whole) {
            frontier = unit.end;
        }
    }

    /**
     * The next transactions for a node, at most one for each slot. Only the last one may exceed the bound on bytes.
     */
    List<Transaction> take(N node, int mostBytes) {
        ArrayDeque<SlotQueue> slots = ready.get(node);
        List<Transaction> taken = new ArrayList<>();
        int size = 0;
        while (slots != null && !slots.isEmpty() && size < mostBytes) {
            SlotQueue queue = slots.remove();
            List<TargetCommand> commands = new ArrayList<>(2);
            int parts = 0;
            long end = queue.holds;
            for (Part part = queue.first; part != null; part = part.next) {
                if (parts > 0 && (commands.size() + part.commands.size() > mostCommands || size > mostBytes)) {
                    break;
                }
                for (int i = 0; i < part.commands.size(); i++) {
                    commands.add(part.commands.get(i));
                }
                size += part.bytes;
                end = part.unit.end;
                parts++;
            }
            queue.inFlight = true;
            taken.add(new Transaction(queue.slot, commands, end, parts));
        }
        return taken;
    }

    /** The nodes that have ever had a command. */
    Set<N> nodes() {
        return ready.keySet();
    }

    /** Records that the target has committed a transaction from {@link #take}. */
    void committed(Transaction transaction) {
        SlotQueue queue = queueOf(transaction.slot());
        if (queue == null || !queue.inFlight) {
            throw new IllegalStateException("Slot " + transaction.slot() + " has no transaction under way");
        }
        for (int i = 0; i < transaction.parts(); i++) {
            Part part = Objects.requireNonNull(queue.first);
            queue.first = part.next;
            part.next = null; // or a part in the old generation would keep all later ones alive
            part.unit.parts--;
            bytes -= part.bytes;
        }
        commandCount -= transaction.commands().size();
        queue.holds = transaction.end();
        queue.inFlight = false;
        if (queue.first == null) {
            queue.last = null;
        } else {
            queue.readyOfItsNode.add(queue);
        }
        for (Pending first = units.peek(); first != null && first.parts == 0; first = units.peek()) {
            frontier = first.whole ? first.end : frontier;
            units.remove();
        }
    }

    /** The offset up to which all slots hold everything. */
    long frontier() {
        return frontier;
    }

    /** About how much of the heap is taken by what waits or is in flight. */
    long bytes() {
        return bytes + COMMAND_BYTES * Math.max(commandCount, units.size());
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
