package dev.lockstep.readthrough.internal.read;

import dev.lockstep.readthrough.internal.follow.FollowedCache;
import dev.lockstep.readthrough.internal.format.KeyText;
import dev.lockstep.readthrough.internal.format.Payload;
import dev.lockstep.readthrough.internal.jdbc.Locks;
import dev.lockstep.readthrough.internal.protocol.Gate;
import dev.lockstep.readthrough.internal.protocol.GateState;
import dev.lockstep.readthrough.internal.protocol.Reading;
import dev.lockstep.readthrough.internal.protocol.SeenEntry;
import dev.lockstep.readthrough.internal.redis.Cell;
import dev.lockstep.readthrough.internal.redis.Cells;
import dev.lockstep.readthrough.internal.redis.RecentNames;
import dev.lockstep.readthrough.internal.redis.RedisEntries;
import dev.lockstep.readthrough.internal.support.CacheConfig;
import dev.lockstep.readthrough.internal.support.TimeAndRandom;
import dev.lockstep.readthrough.internal.support.Warnings;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Carries out {@link Reading}, for many keys at once: their Redis commands go out together, and they share one check of
 * the locks and one load.
 */
public final class Reads<K, V> {

    private static final long FIRST_PAUSE = TimeUnit.MILLISECONDS.toNanos(1);
    private static final long LONGEST_PAUSE = TimeUnit.MILLISECONDS.toNanos(10);

    /** How long a lookup waits for another caller's load. */
    public enum Wait {
        NONE,
        ADAPTIVE,
        FULL
    }

    /** Receives each hit; must not block. */
    public interface HitListener<K> {
        void onHit(Cells cells, K key, String payload);
    }

    private final CacheConfig<V> spec;
    private final @Nullable FollowedCache followed;
    private final Gate gate;
    private final RedisEntries entries;
    private final SilentShards silentShards;
    private final RecentNames names;
    private final ParentNames parentNames;
    private final Loads<K, V> loads;
    private final TimeAndRandom sources;
    private final HitListener<K> hitListener;

    public final LongAdder hits = new LongAdder();
    public final LongAdder unfilled = new LongAdder();
    public final LongAdder waits = new LongAdder();

    private final OwnClaims claims;
    private final Tripwires tripwires;
    private final ReadCosts costs;
    private final Warnings warnings;

    private final class Read implements LookupResult.Claim {
        final Cells cells;
        final K key;
        final KeyText text;
        final long began = sources.clock().getAsLong();
        final Cell cell;
        final Cell name;
        final @Nullable String tripwire;
        Reading reading;
        CompletableFuture<@Nullable String> parentStamp = ParentNames.NO_PARENTS;

        /** When the wait for another reader's load must end; 0 while there was none. */
        long until;

        long askedAt;

        @Nullable
        CompletionStage<SeenEntry> asked;

        /** Null if the name is remembered. */
        @Nullable
        CompletionStage<SeenEntry> askedForName;

        @Nullable
        SeenEntry remembered;

        @Nullable
        V value;

        /** Whether it found no value in a Redis that answered. */
        boolean missed;

        long loadBegan;

        /** Those of the database's primary, when the load began. */
        long changes;
        /** Whether it waits beyond its patience, for a load of this process. */
        boolean overtime;

        boolean waitsAdaptively;
        boolean waitTimedOut;

        Read(Cells cells, K key) {
            this.cells = cells;
            this.key = key;
            text = cells.textOf(key);
            cell = cells.at(text);
            name = cells.nameOf(cell);
            tripwire = tripwires.of(cells, key, text);
            reading = begin();
        }

        private Reading begin() {
            boolean isFollowed = followed == null || !cells.keysInLog() || followed.follows(key, text.name());
            GateState state = !isFollowed || costs.goesPast(cell) ? null : gate.now();
            if (state != null && text.renamed() && !state.allowsRenamedKeys()) {
                warnings.once(
                        "Keys of the cache {} with sets, maps or decimals bypass it, since processes of"
                                + " Lockstep's first release may use its tables, and know these keys by other"
                                + " names. Once all of them are gone, drop the table lockstep_alive if the"
                                + " database is MySQL or MariaDB, and run: update lockstep_gate set state = '',"
                                + " version = version + 1",
                        cells);
                state = null;
            }
            Reading first = Reading.of(
                    state == null ? GateState.NEW : state,
                    cell.slot(),
                    name.slot(),
                    sources.words().get(),
                    cells.naming());
            return silentShards.isAt(first.key(), first.cache())
                    ? first.after(SeenEntry.NOTHING, SeenEntry.NOTHING)
                    : first;
        }

        void send() {
            askedAt = sources.clock().getAsLong();
            switch (reading.next()) {
                case LOOK -> {
                    // In this order: a node that accepts the claim is a primary, so it was one when it sent the name.
                    parentStamp = parentNames.stampOf(cells);
                    remembered = names.recall(name.key());
                    askedForName = remembered == null ? entries.get(name.key()) : null;
                    asked = tripwire == null ? look() : tripwires.before(tripwire, cell, reading, this::look);
                }
                case NAME ->
                    asked = entries.replace(
                            name.key(),
                            reading.expected(),
                            reading.text(),
                            cells.naming().millis());
                case TAKE_OVER ->
                    asked = entries.replace(cell.key(), reading.expected(), reading.text(), spec.claimMillis());
                default -> {}
            }
        }

        private CompletionStage<SeenEntry> look() {
            return entries.look(cell.key(), reading.text(), spec.claimMillis());
        }

        void receive() {
            CompletionStage<SeenEntry> answer = asked;
            asked = null;
            if (answer == null) {
                return;
            }
            SeenEntry seen = answer.toCompletableFuture().join();
            silentShards.heard(reading.key(), seen, askedAt);
            reading = reading.next() == Reading.Step.LOOK ? reading.after(seen, seenName()) : reading.after(seen);
            if (reading.next() == Reading.Step.LEAVE) {
                entries.remove(cell.key(), reading.claim());
                if (!seen.history().isEmpty()) {
                    gate.notice();
                }
            }
            if (reading.next() == Reading.Step.ASK) {
                missed = true;
                claims.laid(cell.key(), reading.claim(), askedAt);
            }
        }

        /** A writer that holds one of these locks may be changing the value. */
        IntStream locks() {
            return IntStream.concat(
                    IntStream.of(cell.lock(), name.lock()),
                    cells.parents().stream().mapToInt(Cells::lock));
        }

        String stamp() {
            return cells.parents().isEmpty() ? text.stamp() : text.stamp() + parentStamp.join();
        }

        private SeenEntry seenName() {
            if (parentStamp.join() == null) {
                return SeenEntry.NOTHING;
            }
            if (askedForName == null) {
                return remembered == null ? SeenEntry.NOTHING : remembered;
            }
            SeenEntry seen = askedForName.toCompletableFuture().join();
            names.learn(name.key(), seen, askedAt);
            return seen;
        }

        @Override
        public boolean holds() {
            return reading.next() == Reading.Step.LOAD;
        }

        /** The caller has loaded the value by itself. */
        @Override
        public void loaded(String payload, long maxMillis) {
            boolean readable = holds();
            try {
                value = readable ? Payload.value(payload, cells.codec(spec)) : null;
            } catch (RuntimeException e) {
                readable = false;
                warnings.once("The cache {} does not keep a value that its codec writes and cannot read", cells, e);
            }
            // A replica may have answered, and have been promoted before the caller asked it.
            keep(
                    payload,
                    maxMillis,
                    readable && changes == loads.checks.changesOfPrimary(),
                    sources.clock().getAsLong() - loadBegan);
        }

        void loaded(String payload, Loads.Loaded<?> load) {
            value = Payload.value(payload, cells.codec(spec));
            keep(payload, Long.MAX_VALUE, load.mayBeKept(), load.nanos());
        }

        private void keep(String payload, long maxMillis, boolean mayBeKept, long loadNanos) {
            costs.read(cell, began, missed, loadNanos);
            if (waitTimedOut) {
                costs.loadedAfterTimeout(loadNanos);
            }
            if (holds() && mayBeKept && !costs.tookTooLong(cell, loadNanos)) {
                ExpiringPayload life =
                        ExpiringPayload.of(Payload.stamped(payload, stamp(), value), maxMillis, spec, sources);
                reading = reading.after(life.payload());
                if (life.millis() > 0) {
                    tripwires.extend(tripwire, life.millis());
                    entries.replace(cell.key(), reading.expected(), reading.text(), life.millis())
                            .thenAccept(there -> {
                                if (there.history().isEmpty()) {
                                    entries.remove(cell.key(), reading.claim());
                                }
                            });
                } else {
                    entries.remove(cell.key(), reading.claim());
                }
            } else {
                unfilled.increment();
                if (holds()) {
                    entries.remove(cell.key(), reading.claim());
                }
            }
            end();
        }

        @Override
        public void close() {
            if (holds()) {
                refused();
            } else if (waitTimedOut) {
                costs.loadedAfterTimeout(sources.clock().getAsLong() - loadBegan);
            }
        }

        /** Others may fill the key, and need not wait for this one. */
        void refused() {
            entries.remove(cell.key(), reading.claim());
            end();
        }

        private void end() {
            claims.end(cell.key(), reading.claim());
        }

        /** Waits for the reader that loads the value, and starts again, unless that takes too long. */
        void await(long pause, boolean byLoader) {
            long now = sources.clock().getAsLong();
            if (until == 0) {
                until = now + (waitsAdaptively ? costs.adaptiveWaitNanos() : spec.patienceNanos());
                missed = true;
                waits.increment();
            }
            CompletableFuture<Void> other = claims.endOf(cell.key());
            long left = until - now;
            if (left <= 0) {
                // Its own load could only start after the running one. So it waits for that, and looks again.
                boolean before = overtime;
                overtime = byLoader && (loads.isBusy(key, began) || (before && other != null));
                if (!(overtime || before) || Thread.currentThread().isInterrupted()) {
                    costs.waitedInVain();
                    waitTimedOut = waitsAdaptively && !Thread.currentThread().isInterrupted();
                    reading = reading.after(SeenEntry.NOTHING, SeenEntry.NOTHING);
                    return;
                }
                left = LONGEST_PAUSE;
            }
            try {
                if (other == null) {
                    TimeUnit.NANOSECONDS.sleep(Math.min(pause, left));
                } else {
                    other.get(left, TimeUnit.NANOSECONDS);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                until = now;
            } catch (ExecutionException | TimeoutException e) {
                // The read looks at the key again.
            }
            reading = begin();
        }
    }

    /** @param followed null unless the cache follows the database's log */
    public Reads(
            Cells cells,
            CacheConfig<V> spec,
            @Nullable FollowedCache followed,
            Gate gate,
            RedisEntries entries,
            Loads<K, V> loads,
            TimeAndRandom sources,
            Warnings warnings,
            HitListener<K> hitListener) {
        this.spec = spec;
        this.followed = followed;
        this.gate = gate;
        this.entries = entries;
        this.loads = loads;
        this.sources = sources;
        this.warnings = warnings;
        this.hitListener = hitListener;
        claims = new OwnClaims(spec, entries, sources.clock());
        tripwires = new Tripwires(spec, entries);
        costs = new ReadCosts(cells, spec, sources.clock(), warnings);
        silentShards = new SilentShards(sources.clock());
        names = new RecentNames(sources.clock());
        parentNames = new ParentNames(gate, entries, names, silentShards, sources);
    }

    public @Nullable FollowedCache followed() {
        return followed;
    }

    public @Nullable V get(Cells cells, K key) {
        Read read = new Read(cells, key);
        if (costs.goesPast(read.cell)) {
            unfilled.increment();
            return Payload.value(loads.loadDirectly(key).payload(), cells.codec(spec));
        }
        read.send();
        read.receive();
        if (!isHit(read)) {
            run(List.of(read));
        }
        return read.value;
    }

    /** The values of the keys that have one, in the order of the keys. */
    public Map<K, V> getAll(Cells cells, Collection<? extends K> keys) {
        List<Read> reads = new ArrayList<>();
        new LinkedHashSet<>(keys).forEach(key -> reads.add(new Read(cells, key)));
        run(reads);
        Map<K, V> values = new LinkedHashMap<>();
        for (Read read : reads) {
            V value = read.value;
            if (value != null) {
                values.put(read.key, value);
            }
        }
        return values;
    }

    /** For a caller that loads by itself: the value, or else the claim, unless another reader has that. */
    public LookupResult<V> claim(Cells cells, K key, Wait wait) {
        Read read = new Read(cells, key);
        read.waitsAdaptively = wait == Wait.ADAPTIVE;
        for (long pause = FIRST_PAUSE; ; pause = Math.min(2 * pause, LONGEST_PAUSE)) {
            read.send();
            read.receive();
            if (isHit(read)) {
                return LookupResult.found(read.value);
            }
            ask(List.of(read));
            if (wait == Wait.NONE && read.reading.next() == Reading.Step.AWAIT) {
                read.reading = read.reading.after(SeenEntry.NOTHING, SeenEntry.NOTHING);
            }
            if (read.holds() || read.reading.next() == Reading.Step.LEAVE) {
                loads.count.increment();
                read.loadBegan = sources.clock().getAsLong();
                read.changes = loads.checks.changesOfPrimary();
                return LookupResult.missing(read, cells.codec(spec));
            }
            if (read.reading.next() == Reading.Step.AWAIT) {
                read.await(pause, false);
            }
        }
    }

    /** The value if it is there. Sets no claim, and waits for no load. */
    public LookupResult<V> peek(Cells cells, K key) {
        Read read = new Read(cells, key);
        boolean tripped =
                read.tripwire != null && read.reading.next() == Reading.Step.LOOK && !tripwires.isSet(read.tripwire);
        read.parentStamp = parentNames.stampOf(cells);
        Reading seen = tripped ? null : entries.glance(read.reading, read.cell, read.name);
        if (seen != null && read.parentStamp.join() != null) {
            read.reading = seen;
            if (isHit(read)) {
                return LookupResult.found(read.value);
            }
        }
        return LookupResult.missing(null, cells.codec(spec));
    }

    private void run(List<Read> reads) {
        List<Read> open = new ArrayList<>(reads);
        long pause = FIRST_PAUSE;
        while (!open.isEmpty()) {
            open.forEach(Read::send);
            open.forEach(Read::receive);
            open.removeIf(this::isHit);
            ask(open);
            load(open);
            for (Read read : open) {
                if (read.reading.next() == Reading.Step.AWAIT) {
                    read.await(pause, true);
                }
            }
            pause = Math.min(2 * pause, LONGEST_PAUSE);
        }
    }

    private boolean isHit(Read read) {
        if (read.reading.next() != Reading.Step.SHOW) {
            return false;
        }
        String payload = String.valueOf(read.reading.payload());
        try {
            read.value = Payload.checked(payload, read.stamp(), read.cells.codec(spec));
        } catch (RuntimeException e) {
            read.reading = read.reading.unusable(); // of another key, or of another release of the application
            return false;
        }
        costs.read(read.cell, read.began, read.missed, Long.MAX_VALUE);
        hits.increment();
        hitListener.onHit(read.cells, read.key, payload);
        return true;
    }

    private void ask(List<Read> open) {
        BitSet locks = new BitSet(Locks.COUNT);
        for (Read read : open) {
            if (read.reading.next() == Reading.Step.ASK) {
                read.locks().forEach(locks::set);
            }
        }
        if (locks.isEmpty()) {
            return;
        }
        BitSet free = gate.free(locks);
        for (Read read : open) {
            if (read.reading.next() == Reading.Step.ASK) {
                read.reading = read.reading.after(read.locks().allMatch(free::get));
                if (read.reading.next() == Reading.Step.LEAVE) {
                    read.refused();
                }
            }
        }
    }

    private void load(List<Read> open) {
        List<Read> missing = open.stream()
                .filter(read -> read.reading.next() == Reading.Step.LOAD || read.reading.next() == Reading.Step.LEAVE)
                .toList();
        if (missing.isEmpty()) {
            return;
        }
        boolean done = false;
        try {
            if (missing.size() == 1) {
                Read read = missing.get(0);
                // A value that is kept must be newer than the check of the locks.
                Loads.Loaded<String> load =
                        loads.load(read.key, read.holds() ? sources.clock().getAsLong() : read.began);
                read.loaded(load.payload(), load);
            } else {
                Set<K> keys = new LinkedHashSet<>();
                missing.forEach(read -> keys.add(read.key));
                Loads.Loaded<Map<K, String>> load = loads.loadAll(keys);
                missing.forEach(
                        read -> read.loaded(String.valueOf(load.payload().get(read.key)), load));
            }
            done = true;
        } finally {
            if (!done) {
                missing.forEach(Read::refused);
            }
        }
        open.removeAll(Set.copyOf(missing));
    }
}
