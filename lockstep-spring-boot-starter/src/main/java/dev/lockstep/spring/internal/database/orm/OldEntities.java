package dev.lockstep.spring.internal.database.orm;

import dev.lockstep.spring.internal.support.reflect.Delegates;
import dev.lockstep.spring.internal.support.reflect.EntityLookups;
import dev.lockstep.spring.internal.support.reflect.PrivateField;
import jakarta.persistence.EntityManager;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Deque;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.hibernate.Session;
import org.hibernate.collection.spi.PersistentCollection;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.PersistenceContext;
import org.hibernate.engine.spi.SharedSessionContractImplementor;
import org.hibernate.proxy.HibernateProxy;
import org.hibernate.proxy.LazyInitializer;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.SpringProxy;

/**
 * Finds out whether a load uses an entity that its Hibernate session had before the cache lookup. The session returns such an entity as it
 * is, even if a query has just read a newer row. A load can get it through an argument, which is searched beforehand, or from
 * the session, whose maps of entities are replaced by {@link EntityLookups} that record each access.
 */
final class OldEntities {

    /** Arguments with more objects are assumed to hold an entity. */
    private static final int MAX_ARGUMENT_OBJECTS = 10_000;

    private OldEntities() {}

    /** Call it before the load. The result says whether the load may have used an old entity so far; always true if in doubt. */
    static BooleanSupplier watch(EntityManager entityManager, @Nullable Object[] arguments) {
        if (!(entityManager instanceof Session session)) {
            return () -> true;
        }
        PersistenceContext context =
                session.unwrap(SharedSessionContractImplementor.class).getPersistenceContextInternal();
        EntityLookups byKey = EntityLookups.install(PrivateField.ENTITIES_BY_KEY, context);
        EntityLookups byUniqueKey = EntityLookups.install(PrivateField.ENTITIES_BY_UNIQUE_KEY, context);
        if (byKey == null || byUniqueKey == null) {
            return () -> true;
        }
        Set<Object> entities = Collections.newSetFromMap(new IdentityHashMap<>());
        List<Object> keys = new ArrayList<>();
        for (Map.Entry<Object, EntityEntry> entry : context.reentrantSafeEntityEntries()) {
            entities.add(entry.getKey());
            if (entry.getValue().getId() != null) { // an entity whose insert is still due has no key
                keys.add(entry.getValue().getEntityKey());
            }
        }
        if (mayReach(arguments, entities)) {
            return () -> true;
        }
        BooleanSupplier usedByKey = watchLookups(keys, byKey);
        BooleanSupplier usedByUniqueKey = watchLookups(List.copyOf(byUniqueKey.keySet()), byUniqueKey);
        return () -> usedByKey.getAsBoolean() || usedByUniqueKey.getAsBoolean();
    }

    private static BooleanSupplier watchLookups(List<Object> keys, EntityLookups lookups) {
        long mark = lookups.mark();
        return () -> keys.stream().anyMatch(key -> lookups.wasLookedUpSince(key, mark));
    }

    private static boolean mayReach(@Nullable Object[] arguments, Set<Object> entities) {
        Set<Object> seen = Collections.newSetFromMap(new IdentityHashMap<>());
        Deque<Object> unvisited = new ArrayDeque<>();
        unvisited.add(arguments);
        while (!unvisited.isEmpty()) {
            Object next = unvisited.remove();
            if (entities.contains(next) || seen.size() > MAX_ARGUMENT_OBJECTS) {
                return true;
            }
            referencesOf(next).filter(Objects::nonNull).filter(seen::add).forEach(unvisited::add);
        }
        return false;
    }

    /** What a value refers to. Triggers no lazy loading, and skips Spring's proxies and JDBC classes, which a lambda may hold. */
    private static Stream<?> referencesOf(Object value) {
        return switch (value) {
            case HibernateProxy proxy -> {
                LazyInitializer lazy = proxy.getHibernateLazyInitializer();
                yield lazy.isUninitialized() ? Stream.empty() : Stream.of(lazy.getImplementation());
            }
            case PersistentCollection<?> collection -> Stream.ofNullable(collection.getOwner());
            case Object[] array -> Arrays.stream(array);
            case Optional<?> optional -> optional.stream();
            default -> contentsOf(value);
        };
    }

    private static Stream<?> contentsOf(Object value) {
        boolean isInfrastructure = value instanceof SpringProxy
                || Proxy.isProxyClass(value.getClass())
                || value.getClass().getName().startsWith("org.springframework.jdbc.");
        if (isInfrastructure) {
            return Stream.empty();
        }
        return value.getClass().getName().startsWith("java.")
                ? Delegates.elements(value)
                : Delegates.fieldValues(value, field -> !Modifier.isStatic(field.getModifiers())).stream();
    }
}
