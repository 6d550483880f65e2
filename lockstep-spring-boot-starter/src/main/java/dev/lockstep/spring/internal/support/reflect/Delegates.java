package dev.lockstep.spring.internal.support.reflect;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.ConcurrentModificationException;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.util.ReflectionUtils;

/** Finds what a wrapper, a composite or a router delegates to. Few of them have getters, so this reads their fields. */
public final class Delegates {

    private Delegates() {}

    /** The objects of a type among {@code root} and its fields. The search also descends into each object of a {@code via} type. */
    public static <T> List<T> find(Object root, Class<T> type, Class<?>... via) {
        Predicate<@Nullable Object> isVia = value -> Stream.of(via).anyMatch(viaType -> viaType.isInstance(value));
        List<Object> reached = new ArrayList<>(List.of(root));
        Set<Object> seen = Collections.newSetFromMap(new IdentityHashMap<>());
        seen.add(root);
        for (int i = 0; i < reached.size(); i++) {
            if (i == 0 || isVia.test(reached.get(i))) { // the root is searched whatever its type
                fieldValues(reached.get(i)).stream()
                        .flatMap(Delegates::elements)
                        .filter(value -> (type.isInstance(value) || isVia.test(value)) && seen.add(value))
                        .forEach(reached::add);
            }
        }
        return reached.stream().filter(type::isInstance).map(type::cast).toList();
    }

    /** Whether the object has a map or a collection with elements of this type. */
    public static boolean hasCollectionOf(Object owner, Class<?> type) {
        return fieldValues(owner).stream()
                .filter(value -> !type.isInstance(value)) // a plain field of the type does not count
                .flatMap(Delegates::elements)
                .anyMatch(type::isInstance);
    }

    /** Looks through proxies: a Spring proxy yields its target, and a JDK proxy the fields of its handler. */
    private static List<Object> fieldValues(Object owner) {
        Object target = AopProxyUtils.getSingletonTarget(owner);
        if (target != null) {
            return List.of(target);
        }
        Object holder = Proxy.isProxyClass(owner.getClass()) ? Proxy.getInvocationHandler(owner) : owner;
        return fieldValues(holder, field -> !Modifier.isStatic(field.getModifiers()));
    }

    /** The non-null values of the fields that match and can be read. */
    public static List<Object> fieldValues(Object holder, Predicate<Field> filter) {
        List<Object> values = new ArrayList<>();
        try {
            ReflectionUtils.doWithFields(
                    holder.getClass(),
                    field -> Optional.ofNullable(field.get(holder)).ifPresent(values::add),
                    field -> filter.test(field) && field.trySetAccessible());
        } catch (IllegalStateException e) {
            // A field has the type of a library that is missing.
        }
        return values;
    }

    /** The elements of one of the JDK's collections, or the values of its map; any other object as it is. */
    public static Stream<Object> elements(Object value) {
        // Other collections may be lazy, or live on a server.
        if (!value.getClass().getName().startsWith("java.util.")) {
            return Stream.of(value);
        }
        Object values = value instanceof Map<?, ?> map ? map.values() : value;
        try {
            return values instanceof Collection<?> collection ? Arrays.stream(collection.toArray()) : Stream.of(value);
        } catch (ConcurrentModificationException | IndexOutOfBoundsException e) {
            return Stream.of(); // working state of another thread, not configuration
        }
    }
}
