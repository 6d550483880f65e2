package dev.lockstep.spring.internal.support.reflect;

import java.util.HashMap;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Takes the place of a map in which a Hibernate session keeps its entities, and records which keys are looked up. When a query returns the
 * row of an entity that the session has already, Hibernate fires no event, so only a lookup reveals it. Confined to the session's thread.
 */
@SuppressWarnings("serial") // Hibernate serializes the entries, not the map
public final class EntityLookups extends HashMap<Object, Object> {

    private final Map<Object, Long> lastLookupByKey = new HashMap<>();
    private long lookupCount;

    private EntityLookups(Map<?, ?> entries) {
        super(entries);
    }

    /** Returns the map in this field of a persistence context, after replacing it if necessary; null if that is impossible. */
    public static @Nullable EntityLookups install(PrivateField field, Object persistenceContext) {
        if (!field.exists()) {
            return null;
        }
        Object current = field.get(persistenceContext);
        if (current instanceof EntityLookups installed) {
            return installed;
        }
        if (!field.require().getType().isAssignableFrom(HashMap.class)
                || (current != null && current.getClass() != HashMap.class)) {
            return null;
        }
        EntityLookups lookups = new EntityLookups(current == null ? Map.of() : (Map<?, ?>) current);
        field.set(persistenceContext, lookups);
        return lookups;
    }

    /** A point in the sequence of lookups, for {@link #wasLookedUpSince}. */
    public long mark() {
        return lookupCount;
    }

    public boolean wasLookedUpSince(Object key, long mark) {
        return lastLookupByKey.getOrDefault(key, 0L) > mark;
    }

    private Object record(Object key) {
        lastLookupByKey.put(key, ++lookupCount);
        return key;
    }

    @Override
    public @Nullable Object get(Object key) {
        return super.get(record(key));
    }

    @Override
    public Object getOrDefault(Object key, Object fallback) {
        return super.getOrDefault(record(key), fallback);
    }

    @Override
    public boolean containsKey(Object key) {
        return super.containsKey(record(key));
    }

    @Override
    public @Nullable Object put(Object key, Object value) {
        return super.put(record(key), value);
    }

    @Override
    public @Nullable Object putIfAbsent(Object key, Object value) {
        return super.putIfAbsent(record(key), value);
    }

    @Override
    public Object computeIfAbsent(Object key, Function<Object, ?> mapping) {
        return super.computeIfAbsent(record(key), mapping);
    }

    @Override
    public @Nullable Object compute(Object key, BiFunction<Object, Object, ?> remapping) {
        return super.compute(record(key), remapping);
    }

    @Override
    public @Nullable Object remove(Object key) {
        return super.remove(record(key));
    }
}
