package dev.lockstep.spring.internal.cache.common;

import java.lang.reflect.RecordComponent;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.net.URI;
import java.util.HashSet;
import java.util.Set;
import java.util.UUID;
import org.springframework.cache.support.NullValue;

/** Recognizes immutable types: simple values, enums, and records of nothing else. */
public final class ImmutableTypes {

    private static final Set<Class<?>> IMMUTABLE_CLASSES = Set.of(
            String.class,
            Boolean.class,
            Character.class,
            Byte.class,
            Short.class,
            Integer.class,
            Long.class,
            Float.class,
            Double.class,
            BigDecimal.class,
            BigInteger.class,
            UUID.class,
            URI.class,
            NullValue.class);

    private static final ClassValue<Boolean> RESULTS = new ClassValue<>() {
        @Override
        protected Boolean computeValue(Class<?> type) {
            return check(type, new HashSet<>());
        }
    };

    private ImmutableTypes() {}

    public static boolean isImmutable(Class<?> type) {
        return RESULTS.get(type);
    }

    /** @param visited the types seen so far, which ends recursion */
    private static boolean check(Class<?> type, Set<Class<?>> visited) {
        if (type.isPrimitive()
                || type.isEnum()
                || IMMUTABLE_CLASSES.contains(type)
                || type.getPackageName().equals("java.time")
                || !visited.add(type)) {
            return true;
        }
        if (!type.isRecord()) {
            return false;
        }
        for (RecordComponent component : type.getRecordComponents()) {
            if (!check(component.getType(), visited)) {
                return false;
            }
        }
        return true;
    }
}
