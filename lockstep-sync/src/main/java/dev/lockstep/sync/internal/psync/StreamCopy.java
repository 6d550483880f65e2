package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.CrossSlots;
import dev.lockstep.sync.internal.apply.Plan;
import dev.lockstep.sync.internal.apply.Planner;
import dev.lockstep.sync.internal.apply.TargetCommand;
import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Effect;
import dev.lockstep.sync.internal.command.ExpectedReply;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.LargeCommands;
import dev.lockstep.sync.internal.sink.MemoryBudget;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.sink.TouchedKeys;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.KeyDiffersException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Applies a stream to the target unit by unit, from an offset that all slots have passed. Confined to one thread. */
final class StreamCopy {
    /* Units are read ahead, and wait in the queues of their slots until they are sent.
     *
     * A command across slots, such as RENAME, must find its slots as the source had them. So all earlier commands are applied to
     * these slots first. If one of its keys is in doubt, the command is skipped, and the keys that it would write are in doubt too. */

    /** In a cluster, a long queue gives each slot's transaction several commands, which costs the target less. */
    private static final int QUEUED_BYTES = 32 << 20;

    /** With one slot and a near target, a few transactions are enough, and more would only be work for the garbage collector. */
    private static final int QUEUED_BYTES_OF_ONE_SLOT = 2 << 20;

    private static final long IDLE_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** Inspects units before they are applied. */
    @FunctionalInterface
    interface Inspector {
        /** These units, at least one, are about to be taken. */
        void inspect(List<Unit> units) throws RetryLaterException, InterruptedException;
    }

    private final UnitsAhead ahead;
    private final Planner planner;
    private final CrossSlots crossSlots;
    private final ApplyQueue<TargetNode> queue;
    private final TargetNodes primaries;
    private final MemoryBudget memory;
    private final CommandStream stream;
    private final LargeCommands.Claim claim;
    private final ShardArrival source;
    private final TransactionSender sender;
    private final KeysInDoubt doubts;

    private final Inspector inspector;
    private final FlushGuard flushGuard;
    private final @Nullable SlotGate gate;
    private final ForeignCommands foreign;
    private final TouchedKeyReporter touchedKeys;
    private final TouchedKeys touched = new TouchedKeys();
    private final TouchedKeyReporter ownTouchedKeys;
    private final MappedKeys mapping;
    private final LongSupplier clock;
    /** The database that is selected from an offset on. */
    private final TreeMap<Long, Integer> databases = new TreeMap<>();

    /** The one that is selected after the last unit that was taken. */
    private int selected;

    private long units;
    private long crossingNanos;
    /** The end of the last unit that was taken. */
    private long taken;

    /**
     * @param record where in the stream to begin
     * @param gate holds back units of other shards' slots; null if the source has no slots
     */
    StreamCopy(
            CopySession session,
            CommandStream stream,
            LargeCommands.Claim claim,
            ShardRecord record,
            Planner planner,
            TransactionSender sender,
            KeysInDoubt doubts,
            Inspector inspector,
            FlushGuard flushGuard,
            @Nullable SlotGate gate) {
        CopyContext context = session.context();
        this.mapping = new MappedKeys(session.reader(), context.selection());
        this.planner = planner;
        this.crossSlots =
                new CrossSlots(session.primaries(), session.slots(), context.selection(), context.libraries());
        this.primaries = session.primaries();
        this.memory = context.memory();
        this.stream = stream;
        this.claim = claim;
        this.source = session.source();
        stream.limit((bytes, waitNanos) -> claim.growTo(2L * bytes, waitNanos)); // the unit is copied out of the buffer
        this.sender = sender;
        this.queue = sender.queue();
        this.doubts = doubts;
        this.inspector = inspector;
        this.flushGuard = flushGuard;
        this.gate = gate;
        this.foreign = new ForeignCommands(session.reader(), context.leftOut());
        this.touchedKeys = new TouchedKeyReporter(context.touched(), context.selection());
        this.ownTouchedKeys = new TouchedKeyReporter(touched, context.selection());
        this.ahead = new UnitsAhead(stream, foreign, session.primaries());
        this.clock = context::now;
        this.taken = record.offset();
        this.selected = record.database();
        databases.put(taken, selected);
    }

    /** The end of the last unit that has been read, and is applied or queued. */
    long taken() {
        return taken;
    }

    /** Holds back the units that end after this offset, until the next call. */
    void until(long offset) {
        ahead.until(offset);
    }

    /** Whether all units have been taken that end at an offset or before it. */
    boolean hasPassed(long offset) {
        return taken >= offset || ahead.nextEndsAfter(offset);
    }

    /** The offset up to which the target holds everything. */
    long frontier() {
        return queue.frontier();
    }

    /** As {@link KeysInDoubt#heldUpTo}. */
    long heldUpTo() {
        return doubts.heldUpTo();
    }

    /** The latest offset from which a later session may read the stream. */
    long resumable() {
        return gate == null ? frontier() : gate.imports().resumable(frontier());
    }

    /** Tells its listeners of the keys of each unit that is {@link #taken}. */
    TouchedKeys touched() {
        return touched;
    }

    /** How much time commands across slots have taken. */
    long crossingNanos() {
        return crossingNanos;
    }

    /** How many units have been read. */
    long units() {
        return units;
    }

    /**
     * Reads and applies what is there; returns after a while, or when there is nothing to do for the moment.
     *
     * @param mayWait whether it waits a little for something to arrive
     */
    void applyAvailable(boolean mayWait) throws RetryLaterException, InterruptedException, IOException {
        boolean hasQueued = !queue.isEmpty();
        long wanted =
                primaries.isSharded() ? QUEUED_BYTES : primaries.distance().batch(QUEUED_BYTES_OF_ONE_SLOT);
        long room = Math.min(wanted, memory.share(MemoryBudget.Use.QUEUE)) - queue.bytes();
        if (room > 0) {
            follow(ahead.read(room, hasQueued || !mayWait ? 0 : IDLE_WAIT_NANOS));
        }
        sender.sendAndReceive(room > 0 && !ahead.isExhausted());
        claim.shrinkTo(Math.max(2L * stream.grownBy(), queue.bytes() - memory.share(MemoryBudget.Use.QUEUE)));
        if (queue.isEmpty() && stream.isWithinUnit() && !source.isStreaming()) {
            stepAside();
        }
    }

    /** Call it while this shard waits for another, which may need the memory for a large command. */
    void stepAside() {
        claim.stepAside();
    }

    /** Rewrites the units of an import of whole slots, before anything else sees them. */
    private void follow(List<Unit> read) throws RetryLaterException, InterruptedException, IOException {
        if (gate == null) {
            takeGuarded(read);
            return;
        }
        List<Unit> followed = new ArrayList<>(read.size());
        for (Unit unit : read) {
            if (SlotImports.hasEvent(unit)) {
                takeAll(followed);
                followed = new ArrayList<>();
                drain();
            }
            followed.add(gate.imports().follow(unit));
        }
        takeAll(followed);
    }

    /** If the copy has to pause at a flush, the target first gets everything before it. */
    private void takeGuarded(List<Unit> read) throws RetryLaterException, InterruptedException {
        int from = 0;
        for (int i = 0; i < read.size(); i++) {
            if (flushGuard.appliesTo(read.get(i))) {
                takeAll(read.subList(from, i));
                from = i;
                drain();
                flushGuard.check();
            }
        }
        takeAll(read.subList(from, read.size()));
    }

    private void takeAll(List<Unit> units) throws RetryLaterException, InterruptedException {
        if (!units.isEmpty()) {
            List<Unit> mapped = mapping.atTarget(units);
            foreign.askAhead(mapped);
            inspector.inspect(mapped);
            sender.storeDoubts();
            for (int i = 0; i < units.size(); i++) {
                take(mapped.get(i), units.get(i));
            }
            sender.storeDoubts();
        }
    }

    /** As {@link TransactionSender#confirmDoubts}. */
    void confirmDoubts() throws RetryLaterException, InterruptedException {
        sender.confirmDoubts();
    }

    /** Applies all that has been read. */
    void drain() throws RetryLaterException, InterruptedException {
        sender.drain(null);
    }

    /** @param atSource the same unit with the source's names, whose slots the gate needs */
    private void take(Unit unit, Unit atSource) throws RetryLaterException, InterruptedException {
        units++;
        taken = unit.to();
        if (selected != unit.databaseAfter()) {
            selected = unit.databaseAfter();
            databases.put(unit.to(), unit.databaseAfter());
        }
        Plan plan = plan(unit);
        touchedKeys.report(unit);
        ownTouchedKeys.report(unit);
        if (queue.hasStepWithin(unit.from(), unit.to())) {
            doubts.replayedInSteps(unit);
            sender.storeDoubts();
        }
        if (planner.isOfUnknownTime()) {
            doubts.suspectTimes(unit);
        }
        if (gate != null && !gate.isOwn(atSource) && !isHeld(unit, plan)) {
            drain();
            if (!gate.admits(atSource)) {
                queue.add(unit.to(), Map.of());
                return;
            }
            if (!planner.delaysExpiry() && gate.hasWaitedLong()) {
                throw new RetryLaterException("what waited for another source shard is late now");
            }
        }
        if (plan.isLocal()) {
            noteReplayed(unit.to(), plan.local());
            queue.add(unit.to(), plan.local());
        } else {
            takeSteps(unit, plan);
        }
    }

    /** If the copy has to stop at a unit, the target first gets everything before it. */
    private Plan plan(Unit unit) throws RetryLaterException, InterruptedException {
        try {
            return planner.plan(unit, this::takeForeign);
        } catch (OperatorNeededException refusal) {
            sender.storeDoubts();
            drain();
            throw refusal;
        }
    }

    /** Puts the keys of an unknown command in doubt, so that they are read again at the source. */
    private boolean takeForeign(int database, CommandWords command) throws RetryLaterException, InterruptedException {
        List<byte[]> keys = foreign.keys(command);
        if (keys == null) {
            return false;
        }
        if (ReplicatedCommand.of(command) == null) { // its words still have the source's names
            keys = mapping.names(keys);
        }
        touchedKeys.report(database, keys);
        ownTouchedKeys.report(database, keys);
        keys.forEach(key -> doubts.add(DatabaseKey.of(database, key)));
        return true;
    }

    /** Whether the unit was applied before. Its slot may have moved to another shard since. */
    private boolean isHeld(Unit unit, Plan plan) {
        return plan.isLocal()
                && !plan.local().isEmpty()
                && plan.local().keySet().stream().allMatch(slot -> queue.holdsAlready(slot, unit.to()));
    }

    /** A command that its slot holds already is not sent, so no reply will check it. */
    private void noteReplayed(long offset, Map<Integer, List<TargetCommand>> bySlot) {
        if (!queue.mayHoldAlready(offset)) {
            return;
        }
        bySlot.forEach((slot, commands) -> {
            if (queue.holdsAlready(slot, offset)) {
                commands.forEach(command -> doubts.replayed(command.database(), command.words()));
            }
        });
    }

    private void takeSteps(Unit unit, Plan plan) throws RetryLaterException, InterruptedException {
        Steps steps = new Steps();
        int left = plan.steps().size();
        for (Plan.Step step : plan.steps()) {
            steps.offset = unit.to() - (long) Steps.PARTS * left-- - 1;
            if (step instanceof Plan.Step.Local local) {
                noteReplayed(++steps.offset, local.bySlot());
                queue.addStep(steps.offset, local.bySlot());
            } else if (step instanceof Plan.Step.Crossing crossing) {
                long begun = clock.getAsLong();
                cross(crossing, steps);
                crossingNanos += clock.getAsLong() - begun;
            }
        }
        queue.add(unit.to(), Map.of());
    }

    private void cross(Plan.Step.Crossing crossing, Steps steps) throws RetryLaterException, InterruptedException {
        Effect.Keyed keyed = crossing.effect().keyed();
        sender.drain(keyed == null ? null : keyed.slots());
        CommandWords words = keyed == null ? null : keyed.words();
        if (words != null && doubts.follow(crossing.database(), words)) {
            return;
        }
        try {
            crossSlots.apply(crossing, steps);
        } catch (KeyDiffersException e) {
            if (words == null) {
                throw new DivergenceException(String.valueOf(e.getMessage()));
            }
            doubts.report(
                    new TargetCommand(crossing.database(), words, ExpectedReply.ANY),
                    new TargetCommand.Mismatch(String.valueOf(e.getMessage())));
            doubts.addReported();
        }
    }

    /**
     * The parts of a unit's steps. Each has its own offset within the unit, counted from the unit's end, so it does not depend on
     * how the bytes arrived. A unit has many more bytes than parts.
     */
    private final class Steps implements CrossSlots.Parts {
        /** The most parts that one step has. */
        static final int PARTS = 2;

        private long offset;

        @Override
        public boolean next(int slot) {
            return !queue.holdsAlready(slot, ++offset);
        }

        @Override
        public boolean isPast(int slot) {
            return queue.holdsAlready(slot, offset);
        }

        @Override
        public void commit(int slot, List<TargetCommand> commands) throws RetryLaterException, InterruptedException {
            commitLater(slot, commands);
            sender.drain(Set.of(slot));
        }

        @Override
        public void commitLater(int slot, List<TargetCommand> commands) {
            queue.addStep(offset, Map.of(slot, commands));
        }
    }

    /** The database that is selected at an offset. Later calls must not pass a smaller offset. */
    int databaseAt(long offset) {
        Map.Entry<Long, Integer> before = databases.floorEntry(offset);
        databases.headMap(before.getKey()).clear();
        return before.getValue();
    }
}
