package dev.lockstep.readthrough.internal.redis;

import dev.lockstep.readthrough.Namespace;
import dev.lockstep.readthrough.ValueCodec;
import dev.lockstep.readthrough.internal.format.Digest;
import dev.lockstep.readthrough.internal.format.KeyText;
import dev.lockstep.readthrough.internal.protocol.Lease;
import dev.lockstep.readthrough.internal.protocol.Naming;
import dev.lockstep.readthrough.internal.support.CacheConfig;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The Redis keys of one {@link Namespace} of a cache: {@code NAMESPACE:KEY} for a value. Cheap to create, so that no process keeps
 * state for each namespace.
 *
 * <p>A value is valid only while it carries the cache's current <em>name</em>, a random word. So a writer clears the cache by
 * deleting its names. There are several, so that in a cluster not every read goes to the same shard; one lock stands for all of
 * them.
 */
public final class Cells {

    private static final int NAMES = 16;
    private static final String STATE_PREFIX = "lockstep:cache:";

    private final String cache;
    private final String namespace;
    private final Naming naming;
    private final String stamp;
    private final List<Cells> parents;
    private final boolean keysInLog;
    private final @Nullable ValueCodec<?> codec;

    /** Filled on demand. A race is harmless, since cells are immutable. */
    private final @Nullable Cell[] names = new Cell[NAMES];

    public Cells(String cache) {
        this(cache, cache, Naming.LASTING);
    }

    public Cells(String cache, String namespace, Naming naming) {
        this(cache, namespace, naming, "", List.of(), true, null);
    }

    private Cells(
            String cache,
            String namespace,
            Naming naming,
            String stamp,
            List<Cells> parents,
            boolean keysInLog,
            @Nullable ValueCodec<?> codec) {
        this.codec = codec;
        this.cache = cache;
        this.namespace = namespace;
        this.naming = naming;
        this.stamp = stamp;
        this.parents = parents;
        this.keysInLog = keysInLog;
    }

    /** The keys of a namespace of the same cache, with {@code otherNaming} unless it has this one's name. */
    public Cells in(Namespace other, Naming otherNaming) {
        boolean sameName = other.name().equals(namespace);
        if (sameName && other.variant().isEmpty() && other.parents().isEmpty() && other.keysInLog()) {
            return this;
        }
        List<Cells> otherParents = new ArrayList<>();
        other.parents().forEach(parent -> otherParents.add(in(Namespace.of(parent), otherNaming)));
        if (!other.keysInLog()) { // no follower prolongs this parent
            otherParents.add(in(Namespace.of(other.name() + ":~unlogged"), otherNaming));
        }
        return new Cells(
                cache,
                other.name(),
                sameName ? naming : otherNaming,
                other.variant().isEmpty() ? "" : Digest.of(other.variant()),
                otherParents,
                other.keysInLog(),
                codec);
    }

    public Cells withCodec(ValueCodec<?> other) {
        return new Cells(cache, namespace, naming, stamp, parents, keysInLog, other);
    }

    /** The format of the values under these keys. */
    @SuppressWarnings("unchecked")
    public <V> ValueCodec<V> codec(CacheConfig<V> spec) {
        return codec == null ? spec.codec() : (ValueCodec<V>) codec;
    }

    /** A key's text, with the stamp that its value must carry here. */
    public KeyText textOf(Object key) {
        KeyText text = KeyText.of(key);
        return stamp.isEmpty() ? text : new KeyText(text.name(), text.stamp() + stamp, text.renamed());
    }

    /**
     * The Redis key of an application's key.
     *
     * @throws IllegalArgumentException if the key has no text by which other processes know it, too
     */
    public Cell of(Object key) {
        return at(KeyText.of(key));
    }

    public Cell at(KeyText key) {
        return Cell.of(namespace + ":" + key.name());
    }

    /** The Redis key that the first release uses. */
    public Cell plain(Object key) {
        return Cell.of(namespace + ":" + key);
    }

    /** What a writer deletes: the Redis keys of today, and those that readers of the first release use. */
    public List<Cell> ofAll(Collection<?> keys) {
        List<Cell> cells = new ArrayList<>(keys.size());
        for (Object key : keys) {
            KeyText text = KeyText.of(key);
            cells.add(at(text));
            if (!key.toString().equals(text.name())) {
                cells.add(plain(key));
            }
        }
        return cells;
    }

    /** The key of the name that this value must carry. */
    public Cell nameOf(Cell value) {
        return name(value.slot() % NAMES);
    }

    /** The key of the name that the values of a child namespace must carry. */
    public Cell nameForChildren() {
        return name(0);
    }

    private Cell name(int index) {
        Cell name = names[index];
        if (name == null) {
            Cell cell = Cell.of(STATE_PREFIX + namespace + ":" + index);
            name = new Cell(
                    cell.key(), cell.slot(), cell.key().substring(0, cell.key().lastIndexOf(':')));
            names[index] = name;
        }
        return name;
    }

    public String namespace() {
        return namespace;
    }

    public boolean keysInLog() {
        return keysInLog;
    }

    public List<Cells> parents() {
        return parents;
    }

    public Naming naming() {
        return naming;
    }

    public List<Cell> names() {
        return IntStream.range(0, NAMES).mapToObj(this::name).toList();
    }

    /** The lock of the whole namespace. */
    public int lock() {
        return name(0).lock();
    }

    /** Identifies the cache's {@link Lease} in the gate. All its namespaces share that. */
    public int leaseId() {
        return Cell.of(STATE_PREFIX + cache).lock();
    }

    /** The name that the application gave the cache. */
    @Override
    public String toString() {
        return cache;
    }
}
