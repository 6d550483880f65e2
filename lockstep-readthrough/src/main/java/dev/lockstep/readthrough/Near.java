package dev.lockstep.readthrough;

import dev.lockstep.client.Consistency;
import dev.lockstep.client.Tracked;
import dev.lockstep.client.View;
import dev.lockstep.nearcache.NearCache;
import dev.lockstep.nearcache.NearCacheSpec;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Values of a cache that are kept in this JVM, in front of Redis.
 *
 * <p>A hit is a {@link Reading} that is answered out of memory, by the same rules: the gate is believed now, it names the history of
 * Redis in which the value and the name of the cache were read, and both bear the number that counts. What Redis had deleted by a
 * lease ago is not there any more: the {@link NearCache} returns only what its primary stood for since then. A writer waits for that
 * lease between his deletion and his commit ({@link Lease}). So when the commit can be seen, nobody gets anything older from here.
 *
 * <p>A value is kept after it was found in Redis, by a second read that nobody waits for: one that was just loaded is hardly there, and
 * a claim is worth nothing.
 */
final class Near<K, V> implements AutoCloseable {

    private final Parts<K, V> parts;
    private final Refreshes<K, V> refreshes;
    private final long leaseNanos;
    private final NearCache<String, NearText<V>> kept;
    final LongAdder hits = new LongAdder();

    /** @param view of the servers where the values are */
    Near(Parts<K, V> parts, Refreshes<K, V> refreshes, View<?, ?> view, CacheSpec.NearSpec spec) {
        this.parts = parts;
        this.refreshes = refreshes;
        leaseNanos = spec.lease().toNanos();
        // Any consistency: what is kept is bound by the lease, and what comes on another way is not used.
        kept = NearCache.over(
                view.codec(NearText.<V>codec()).reading(Consistency.any()),
                NearCacheSpec.entries(spec.entries() + parts.cells().names().size())
                        .lease(spec.lease()));
    }

    /** What is kept of a key, if it may be shown without asking anybody; else null. */
    @Nullable
    NearText<V> find(K key) {
        GateState gate =
                parts.gate().now(); // before anything is looked up, so that the gate is no older than this read
        if (gate == null || !parts.gate().allowsNear(parts.cells().lock(), leaseNanos)) {
            return null;
        }
        KeyText keyText = KeyText.of(key);
        if (keyText.renamed() && !gate.allowsRenamedKeys()) {
            return null;
        }
        Cell cell = parts.cells().at(keyText);
        Cell name = parts.cells().nameOf(cell);
        Tracked<NearText<V>> there = kept.kept(cell.key());
        NearText<V> text = there == null ? null : there.value();
        Reading reading = Reading.of(gate, cell.slot(), name.slot(), "");
        if (text == null
                || reading.next() != Reading.Step.LOOK
                || reading.told(seen(there), seen(kept.kept(name.key()))).next() != Reading.Step.SHOW) {
            return null;
        }
        try {
            if (!text.make(keyText.stamp(), parts.spec().codec())) {
                return null;
            }
        } catch (RuntimeException e) {
            return null; // written by another release of the application: who reads it from Redis repairs that
        }
        hits.increment();
        refreshes.shown(key, text.dueAt);
        return text;
    }

    /** As {@link Reading#told} wants it, but without the payload. */
    private Seen seen(@Nullable Tracked<NearText<V>> there) {
        String history = there == null ? null : there.history();
        if (there == null || history == null) {
            return Seen.NOTHING;
        }
        NearText<V> text = there.value();
        boolean any = parts.spec().agreement() == Agreement.SOON_EQUAL;
        return new Seen(text == null ? null : text.head, any ? OpenGate.ANY_HISTORY : history);
    }

    /** The values of those of the keys that have one, in the order of the keys. */
    Map<K, V> getAll(Collection<? extends K> keys, Function<Collection<K>, Map<K, V>> further) {
        Map<K, Optional<NearText<V>>> found = new LinkedHashMap<>();
        keys.forEach(key -> found.computeIfAbsent(key, any -> Optional.ofNullable(find(key))));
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

    /** A value was found in Redis: the next one who asks may find it here. */
    void keep(K key) {
        Cell cell = parts.cells().of(key);
        kept.getAsync(cell.key());
        kept.getAsync(parts.cells().nameOf(cell).key());
    }

    /** They have just been deleted in Redis, and this process need not wait for the news. */
    void forget(Collection<Cell> cells) {
        cells.forEach(cell -> kept.invalidate(cell.key()));
    }

    /** Keeps nothing any more. */
    @Override
    public void close() {
        kept.close();
    }
}
