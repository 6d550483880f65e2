package dev.lockstep.readthrough.internal.read;

import dev.lockstep.client.Consistency;
import dev.lockstep.client.Tracked;
import dev.lockstep.client.View;
import dev.lockstep.nearcache.NearCache;
import dev.lockstep.nearcache.NearCacheSpec;
import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.internal.format.KeyText;
import dev.lockstep.readthrough.internal.protocol.Gate;
import dev.lockstep.readthrough.internal.protocol.GateState;
import dev.lockstep.readthrough.internal.protocol.Lease;
import dev.lockstep.readthrough.internal.protocol.OpenGate;
import dev.lockstep.readthrough.internal.protocol.Reading;
import dev.lockstep.readthrough.internal.protocol.SeenEntry;
import dev.lockstep.readthrough.internal.redis.Cell;
import dev.lockstep.readthrough.internal.redis.Cells;
import dev.lockstep.readthrough.internal.support.CacheConfig;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Values of a cache that are kept in this JVM, in front of Redis.
 *
 * <p>A hit is a {@link Reading} that is answered out of memory, by the same rules: the gate is trusted now, it names the history of
 * Redis in which the value and the cache's name were read, and both carry its number. A key that Redis deleted a lease ago is gone: the
 * {@link NearCache} returns only what its primary has confirmed since then. A writer waits for that lease between its deletion and its
 * commit ({@link Lease}). So once the commit is visible, no reader gets an older value from here.
 *
 * <p>A value is kept after a hit in Redis, by a second read in the background. Right after a load, that read would mostly find only the
 * claim.
 */
public final class NearValues<K, V> implements AutoCloseable {

    private final int leaseId;
    private final CacheConfig<V> spec;
    private final Gate gate;
    private final Refreshes<K, V> refreshes;
    private final Tripwires tripwires;
    private final long leaseNanos;
    private final NearCache<String, NearEntry<V>> kept;
    public final LongAdder hits = new LongAdder();

    /** @param view of the servers where the values are */
    public NearValues(
            Cells cells,
            CacheConfig<V> spec,
            Gate gate,
            Refreshes<K, V> refreshes,
            Tripwires tripwires,
            View<?, ?> view) {
        leaseId = cells.leaseId();
        this.spec = spec;
        this.gate = gate;
        this.refreshes = refreshes;
        this.tripwires = tripwires;
        CacheConfig.NearSpec near = Objects.requireNonNull(spec.near());
        leaseNanos = near.lease().toNanos();
        // Any consistency: the lease bounds what is kept, and replies that are not kept are not used.
        kept = NearCache.over(
                view.codec(NearEntry.<V>codec()).reading(Consistency.any()),
                NearCacheSpec.entries(near.entries() + cells.names().size()).lease(near.lease()));
    }

    /** The kept value of a key, if it is valid without contacting a server; else null. */
    public @Nullable LookupResult<V> find(Cells cells, K key) {
        GateState state = gate.now(); // first, so that the state is no older than this read
        if (state == null || !gate.allowsNear(leaseId, leaseNanos)) {
            return null;
        }
        KeyText keyText = cells.textOf(key);
        if (keyText.renamed() && !state.allowsRenamedKeys()) {
            return null;
        }
        String wire = tripwires.of(cells, key, keyText);
        if (wire != null && !Tripwires.TEXT.equals(seen(kept.kept(wire)).text())) {
            return null;
        }
        Cell cell = cells.at(keyText);
        Cell name = cells.nameOf(cell);
        Tracked<NearEntry<V>> there = kept.kept(cell.key());
        NearEntry<V> text = there == null ? null : there.value();
        Reading reading = Reading.of(state, cell.slot(), name.slot(), "", cells.naming());
        if (text == null
                || reading.next() != Reading.Step.LOOK
                || reading.after(seen(there), seen(kept.kept(name.key()))).next() != Reading.Step.SHOW) {
            return null;
        }
        String stamp = keyText.stamp();
        for (Cells parent : cells.parents()) {
            Cell parentName = parent.nameForChildren();
            stamp = ParentNames.append(
                    stamp,
                    ParentNames.validName(
                            seen(kept.kept(parentName.key())), state.at(parentName.slot()), parent.naming()));
        }
        if (stamp == null) {
            return null;
        }
        LookupResult<V> found;
        try {
            found = text.valueFor(stamp, cells.codec(spec));
        } catch (RuntimeException e) {
            return null; // written by another release of the application; the read from Redis replaces it
        }
        if (found != null) {
            hits.increment();
            refreshes.shown(key, text.dueAt);
        }
        return found;
    }

    /** As {@link Reading#after} wants it, but without the payload. */
    private SeenEntry seen(@Nullable Tracked<NearEntry<V>> there) {
        if (there == null) {
            return SeenEntry.NOTHING;
        }
        String history = spec.agreement() == Agreement.SOON_EQUAL ? OpenGate.ANY_HISTORY : there.history();
        if (history == null) {
            return SeenEntry.NOTHING;
        }
        NearEntry<V> text = there.value();
        return new SeenEntry(text == null ? null : text.head, history);
    }

    /** The values of those of the keys that have one, in the order of the keys. */
    public Map<K, V> getAll(Cells cells, Collection<? extends K> keys, Function<Collection<K>, Map<K, V>> further) {
        Map<K, Optional<LookupResult<V>>> found = new LinkedHashMap<>();
        keys.forEach(key -> found.computeIfAbsent(key, any -> Optional.ofNullable(find(cells, key))));
        List<K> missing = found.entrySet().stream()
                .filter(one -> one.getValue().isEmpty())
                .map(Map.Entry::getKey)
                .toList();
        Map<K, V> others = missing.isEmpty() ? Map.of() : further.apply(missing);
        Map<K, V> values = new LinkedHashMap<>();
        found.forEach((key, text) -> {
            V value = text.isPresent() ? text.get().value() : others.get(key);
            if (value != null) {
                values.put(key, value);
            }
        });
        return values;
    }

    /** Fetches a value that was found in Redis, so that the next reader may find it here. */
    public void keep(Cells cells, K key) {
        KeyText text = cells.textOf(key);
        Cell cell = cells.at(text);
        kept.getAsync(cell.key());
        kept.getAsync(cells.nameOf(cell).key());
        cells.parents().forEach(parent -> kept.getAsync(parent.nameForChildren().key()));
        String wire = tripwires.of(cells, key, text);
        if (wire != null) {
            kept.getAsync(wire);
        }
    }

    /** Drops keys that this process has just deleted in Redis, without waiting for the invalidation. */
    public void forget(Collection<Cell> cells) {
        cells.forEach(cell -> kept.invalidate(cell.key()));
    }

    @Override
    public void close() {
        kept.close();
    }
}
