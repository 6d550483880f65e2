package dev.lockstep.readthrough.internal.format;

import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Reads the fields of the application's keys and values. It does not look into classes of the JDK. */
final class ObjectFields {

    private static final ClassValue<List<Field>> OF = new ClassValue<>() {
        @Override
        protected List<Field> computeValue(Class<?> type) {
            List<Field> fields = new ArrayList<>();
            for (Class<?> one = type; one != null && !isWhole(one); one = one.getSuperclass()) {
                for (Field field : one.getDeclaredFields()) {
                    if ((field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0 && !field.isSynthetic()) {
                        field.trySetAccessible();
                        fields.add(field);
                    }
                }
            }
            return List.copyOf(fields);
        }
    };

    private ObjectFields() {}

    /** Whether this class has no fields that belong to the application. */
    static boolean isWhole(Class<?> type) {
        ClassLoader loader = type.getClassLoader();
        return loader == null
                || loader.equals(ClassLoader.getPlatformClassLoader())
                || Enum.class.isAssignableFrom(type);
    }

    static List<Field> of(Class<?> type) {
        return OF.get(type);
    }

    /** What a container holds, or else the values of an object's fields, as far as its module shows them. */
    static List<@Nullable Object> parts(Object whole) {
        List<@Nullable Object> parts = new ArrayList<>();
        if (whole instanceof Collection<?> all) {
            parts.addAll(all);
        } else if (whole instanceof Map<?, ?> map) {
            parts.addAll(map.entrySet());
        } else if (whole instanceof Map.Entry<?, ?> entry) {
            parts.add(entry.getKey());
            parts.add(entry.getValue());
        } else if (whole instanceof Optional<?> optional) {
            optional.ifPresent(parts::add);
        } else if (whole.getClass().isArray()) {
            IntStream.range(0, Array.getLength(whole)).forEach(i -> parts.add(Array.get(whole, i)));
        } else {
            for (Field field : of(whole.getClass())) {
                try {
                    parts.add(field.get(whole));
                } catch (IllegalAccessException e) {
                    // Its module is not open to this one.
                }
            }
        }
        return parts;
    }

    static boolean isContainer(Object object) {
        return object instanceof Collection
                || object instanceof Map
                || object instanceof Map.Entry
                || object instanceof Optional
                || object instanceof Object[];
    }
}
