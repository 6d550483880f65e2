package dev.lockstep.readthrough.internal.cache.protocol;

import static dev.lockstep.readthrough.internal.cache.protocol.World.CACHE;
import static dev.lockstep.readthrough.internal.cache.protocol.World.KEY;

import dev.lockstep.readthrough.internal.cache.format.EntryFormat;
import dev.lockstep.readthrough.internal.cache.protocol.Exploration.Invariant;
import dev.lockstep.readthrough.internal.cache.protocol.Exploration.Steps;
import dev.lockstep.readthrough.internal.cache.protocol.Scope.Trouble;
import dev.lockstep.readthrough.internal.cache.protocol.World.Node;
import dev.lockstep.readthrough.internal.cache.protocol.World.Reader;
import java.util.LinkedHashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Drives {@link ReadState}, and checks what it shows. */
record Readers(Scope scope) {

    /** For traces. */
    private record Found(EntryReply seen) {
        @Override
        public String toString() {
            return seen.text() == null ? "nothing" : seen.text();
        }
    }

    void steps(World world, Steps<World> steps) {
        readerBegins(world, steps);
        for (int i = 0; i < world.readers().size(); i++) {
            reader(world, i, steps);
        }
    }

    private void readerBegins(World world, Steps<World> steps) {
        boolean hasRoom = world.readers().size() < scope.readers();
        boolean inParts =
                scope.has(Trouble.SLOW_COMMANDS) || scope.has(Trouble.CLEARING) || scope.has(Mistake.ASKS_BEFORE_CLAIM);
        String id = world.unusedLetter();
        for (GateState gate : new LinkedHashSet<>(world.gates())) {
            ReadState reading = ReadState.start(gate, KEY, CACHE, id, GenerationPolicy.LONG_LIVED);
            if (reading.nextStep() != ReadState.Step.GET_OR_CLAIM) {
                continue;
            }
            Reader reader = new Reader(reading, null, null, world.committed(), false);
            if (inParts && hasRoom) {
                steps.to(world.withReaders(World.with(world.readers(), reader)), "reader %s begins", id);
            }
            for (Place place : Place.of(world, KEY)) {
                String text = place.in(world).texts().get(KEY);
                EntryReply key = seen(text, place.in(world).replicationId());
                for (EntryReply cache : lookAtCache(world, reading)) {
                    ReadState next = reading.afterGetOrClaim(key, cache);
                    if (next.nextStep() == ReadState.Step.HIT) {
                        shown(world, reader, next, place, steps);
                        if (scope.has(Trouble.REFRESHES) && !inParts && hasRoom) {
                            World shown = world.withReaders(World.with(world.readers(), refresher(next)));
                            steps.to(shown, "reader %s is shown a value, and may refresh it", id);
                        }
                    } else if (!inParts && hasRoom) {
                        World claimed = text.isEmpty() ? place.put(world, KEY, reading.newEntry()) : world;
                        World begun = claimed.withReaders(World.with(claimed.readers(), reader.with(next)));
                        goOn(
                                begun,
                                begun.readers().size() - 1,
                                steps,
                                "reader %s finds %s at %s",
                                id,
                                new Found(key),
                                place);
                    }
                }
            }
        }
    }

    private static EntryReply seen(String text, String replicationId) {
        return new EntryReply(text.isEmpty() ? null : text, replicationId);
    }

    /** What a reader may go by. But for when caches are cleared, their name is always there. */
    private Set<EntryReply> lookAtCache(World world, ReadState reading) {
        if (!scope.has(Trouble.CLEARING)) {
            return Set.of(new EntryReply(
                    EntryFormat.encodeGeneration(reading.generationEpoch().epochId(), "G"),
                    reading.generationEpoch().replicationId()));
        }
        Node node = world.primary(1);
        String text = node.texts().get(CACHE);
        if (scope.has(Mistake.NAME_WITHOUT_NUMBER) && !text.isEmpty()) {
            text = EntryFormat.encodeGeneration(
                    reading.generationEpoch().epochId(), text.substring(text.indexOf(':') + 1));
        }
        Set<EntryReply> all = new LinkedHashSet<>(Set.of(seen(text, node.replicationId())));
        Node remembered = world.shards().get(1).near();
        if (scope.has(Trouble.REMEMBERED_NAMES)
                && remembered != null
                && !remembered.texts().get(CACHE).isEmpty()) {
            all.add(seen(remembered.texts().get(CACHE), remembered.replicationId()));
        }
        return all;
    }

    /** The invariants, at a read that ends with a value from the cache. */
    private void shown(World world, Reader reader, ReadState reading, Place place, Steps<World> steps) {
        int value = valueIn(String.valueOf(reading.payload()));
        boolean newest = reading.keyEpoch().equals(world.gate().epochAt(KEY)) && !place.isDeposed();
        if (value > world.committed()) {
            steps.broken(Invariant.U, "a reader is shown %s, which is not committed", value);
        }
        if (value < reader.began()) {
            Object[] details = {value, place, reader.began()};
            String what = "a reader is shown %s by %s, and began when %s was committed";
            if (place.isDeposed()) {
                steps.broken(Invariant.P, what, details);
            } else {
                steps.broken(Invariant.S, what, details);
                steps.broken(Invariant.R, what, details);
            }
            boolean atRest = world.writers().isEmpty()
                    && world.readers().stream()
                            .allMatch(other -> other.reading().readId().equals(reading.readId()));
            if (newest && atRest) {
                steps.broken(Invariant.E, what, details);
            }
        }
        boolean allHasHappened = world.committed() == scope.writers() && world.moves() == 0 && world.failovers() == 0;
        if (newest && allHasHappened && value == world.committed()) {
            steps.useful();
        }
    }

    private void reader(World world, int i, Steps<World> steps) {
        Reader reader = world.readers().get(i);
        ReadState reading = reader.reading();
        String id = reading.readId();
        steps.to(without(world, i), "reader %s dies", id);
        switch (reading.nextStep()) {
            case GET_OR_CLAIM -> look(world, i, steps);
            case CREATE_GENERATION -> replace(world, i, CACHE, steps);
            case CLAIM_INVALID_ENTRY, FILL -> replace(world, i, KEY, steps);
            case HIT -> mark(world, i, steps);
            case CHECK_LOCKS -> {
                boolean free = scope.has(Mistake.DOES_NOT_ASK) || scope.has(Mistake.ASKS_AFTER_LOAD) || isFree(world);
                reported(
                        world,
                        i,
                        reading.afterLockCheck(free),
                        steps,
                        "reader %s finds the locks " + (free ? "free" : "taken"),
                        id);
            }
            case LOAD -> {
                int value = scope.has(Mistake.FILLS_FROM_OLD_SNAPSHOT)
                        ? reader.began()
                        : scope.has(Mistake.FILLS_OWN_CHANGES) ? world.committed() + 1 : world.committed();
                reported(world, i, reading.afterLoad("=" + value), steps, "reader %s loads %s", id, value);
            }
            default -> throw new IllegalStateException("Nothing is left to do: " + reading);
        }
    }

    /** Whether a reader finds that no writer is under way. */
    private boolean isFree(World world) {
        return world.writers().stream()
                .noneMatch(writer -> writer.locks() && !(writer.clears() && scope.has(Mistake.ASKS_FOR_KEY_ONLY)));
    }

    /** Looks at the key and at the name of the cache, in any order. */
    private void look(World world, int i, Steps<World> steps) {
        Reader reader = world.readers().get(i);
        ReadState reading = reader.reading();
        boolean early = scope.has(Mistake.ASKS_BEFORE_CLAIM)
                || (scope.has(Mistake.LOOKS_FOR_NAME_LAST) && reader.key() != null);
        if (early && !reader.asked()) {
            if (isFree(world)) {
                steps.to(with(world, i, reader.asks()), "reader %s finds the locks free", reading.readId());
            }
            return;
        }
        if (reader.key() == null) {
            for (Place place : Place.of(world, KEY)) {
                String text = place.in(world).texts().get(KEY);
                EntryReply seen = seen(text, place.in(world).replicationId());
                World claimed = text.isEmpty() ? place.put(world, KEY, reading.newEntry()) : world;
                looked(claimed, i, seen, reader.cache(), place, steps, "reader %s finds %s at the key, %s");
            }
        }
        if (reader.cache() == null && !(scope.has(Mistake.LOOKS_FOR_NAME_LAST) && reader.key() == null)) {
            for (EntryReply seen : lookAtCache(world, reading)) {
                looked(
                        world,
                        i,
                        reader.key(),
                        seen,
                        new Place(1, false),
                        steps,
                        "reader %s finds %s as the name of the cache, %s");
            }
        }
    }

    private void looked(
            World world,
            int i,
            @Nullable EntryReply key,
            @Nullable EntryReply cache,
            Place place,
            Steps<World> steps,
            String what) {
        Reader reader = world.readers().get(i);
        String id = reader.reading().readId();
        EntryReply seen = reader.key() == null && key != null ? key : cache;
        if (key == null || cache == null) {
            Reader half = new Reader(reader.reading(), key, cache, reader.began(), reader.asked());
            steps.to(with(world, i, half), what, id, new Found(seen), place);
            return;
        }
        ReadState next = reader.reading().afterGetOrClaim(key, cache);
        if (next.nextStep() == ReadState.Step.HIT) {
            shown(world, reader, next, place, steps);
        }
        reported(world, i, next, steps, what, id, new Found(seen), place);
    }

    private void replace(World world, int i, int cell, Steps<World> steps) {
        Reader reader = world.readers().get(i);
        ReadState reading = reader.reading();
        boolean fills = reading.nextStep() == ReadState.Step.FILL;
        if (fills && scope.has(Mistake.ASKS_AFTER_LOAD) && !reader.asked()) {
            if (isFree(world)) {
                steps.to(with(world, i, reader.asks()), "reader %s finds the locks free", reading.readId());
            }
            return;
        }
        for (Place place : Place.of(world, cell)) {
            String there = place.in(world).texts().get(cell);
            boolean same = there.equals(reading.expectedEntry() == null ? "" : reading.expectedEntry());
            boolean replaces = same
                    || (fills && scope.has(Mistake.FILLS_WITHOUT_CLAIM))
                    || (fills && scope.has(Mistake.REFRESHES_WITHOUT_MARK) && payload(there, reading) != null);
            World after = replaces ? place.put(world, cell, reading.newEntry()) : world;
            EntryReply now =
                    seen(replaces ? reading.newEntry() : there, place.in(world).replicationId());
            if (fills) {
                steps.to(
                        without(after, i),
                        "reader %s fills: now there is %s at %s",
                        reading.readId(),
                        new Found(now),
                        place);
                continue;
            }
            ReadState next = reading.afterCompareAndSet(now);
            if (next.nextStep() == ReadState.Step.HIT) {
                shown(world, reader, next, place, steps);
            }
            reported(
                    after,
                    i,
                    next,
                    steps,
                    "reader %s wants to replace that: now there is %s at %s",
                    reading.readId(),
                    new Found(now),
                    place);
        }
    }

    /** Was shown a value, and may refresh it: which one it was does not matter. */
    private static Reader refresher(ReadState shown) {
        ReadState reading = new ReadState(
                ReadState.Step.HIT,
                shown.keyEpoch(),
                shown.generationEpoch(),
                shown.readId(),
                null,
                shown.generationEntry(),
                null,
                GenerationPolicy.LONG_LIVED);
        return new Reader(reading, null, null, 0, false);
    }

    /** Puts a mark into whatever value is there: values repeat, so it may look the same as the one that was shown. */
    private void mark(World world, int i, Steps<World> steps) {
        Reader reader = world.readers().get(i);
        ReadState shown = reader.reading();
        if (scope.has(Mistake.LOADS_BEFORE_MARK) && shown.payload() == null) {
            String loaded = "=" + world.committed();
            ReadState early = new ReadState(
                    shown.nextStep(),
                    shown.keyEpoch(),
                    shown.generationEpoch(),
                    shown.readId(),
                    null,
                    shown.generationEntry(),
                    loaded,
                    GenerationPolicy.LONG_LIVED);
            steps.to(with(world, i, reader.with(early)), "reader %s loads %s", shown.readId(), world.committed());
            return;
        }
        for (Place place : Place.of(world, KEY)) {
            String there = place.in(world).texts().get(KEY);
            String payload = payload(there, shown);
            if (payload != null) {
                ReadState same = new ReadState(
                        shown.nextStep(),
                        shown.keyEpoch(),
                        shown.generationEpoch(),
                        shown.readId(),
                        there,
                        shown.generationEntry(),
                        payload,
                        GenerationPolicy.LONG_LIVED);
                ReadState marks = same.startRefresh(0);
                EntryReply now = seen(marks.newEntry(), place.in(world).replicationId());
                World after =
                        scope.has(Mistake.REFRESHES_WITHOUT_MARK) ? world : place.put(world, KEY, marks.newEntry());
                ReadState next = marks.afterCompareAndSet(now);
                boolean early = next.nextStep() == ReadState.Step.LOAD && shown.payload() != null;
                ReadState knows = early ? next.afterLoad(shown.payload()) : next;
                reported(after, i, knows, steps, "reader %s marks the value at %s: %s", shown.readId(), place, there);
            }
        }
    }

    /** The payload of a value that counts for a reader; else null. */
    private static @Nullable String payload(String there, ReadState reading) {
        String name = EntryFormat.parseGeneration(
                reading.generationEntry(), reading.generationEpoch().epochId());
        return EntryFormat.parsePayload(there, reading.keyEpoch().epochId(), String.valueOf(name));
    }

    /** The number of the commit that it shows. */
    static int valueIn(String payload) {
        return Integer.parseInt(payload.substring(payload.indexOf('=') + 1));
    }

    private void reported(World world, int i, ReadState next, Steps<World> steps, String what, Object... details) {
        goOn(with(world, i, world.readers().get(i).with(next)), i, steps, what, details);
    }

    /** A reader that has nothing more to do in the cache is gone. */
    private void goOn(World world, int i, Steps<World> steps, String what, Object... details) {
        Reader reader = world.readers().get(i);
        World after = switch (reader.reading().nextStep()) {
            case HIT -> scope.has(Trouble.REFRESHES) ? with(world, i, refresher(reader.reading())) : without(world, i);
            case AWAIT_OTHER_LOAD, LOAD_UNCACHED -> without(world, i);
            case CHECK_LOCKS ->
                reader.asked() ? with(world, i, reader.with(reader.reading().afterLockCheck(true))) : world;
            default -> world;
        };
        steps.to(after, what, details);
    }

    private static World with(World world, int i, Reader reader) {
        return world.withReaders(World.replaced(world.readers(), i, reader));
    }

    private static World without(World world, int i) {
        return world.withReaders(World.without(world.readers(), i));
    }
}
