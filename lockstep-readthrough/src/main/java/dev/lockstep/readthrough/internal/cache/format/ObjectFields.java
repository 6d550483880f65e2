package dev.lockstep.readthrough.internal.cache.format;

import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Reads the fields of the application's keys and values. It does not look into classes of the JDK. */
public final class ObjectFields {

    private static final ClassValue<List<Field>> FIELDS_BY_CLASS = new ClassValue<>() {
        @Override
        protected List<Field> computeValue(Class<?> type) {
            List<Field> fields = new ArrayList<>();
            for (Class<?> current = type; current != null && !isOpaque(current); current = current.getSuperclass()) {
                for (Field field : current.getDeclaredFields()) {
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
    static boolean isOpaque(Class<?> type) {
        ClassLoader loader = type.getClassLoader();
        return loader == null
                || loader.equals(ClassLoader.getPlatformClassLoader())
                || Enum.class.isAssignableFrom(type);
    }

    static List<Field> of(Class<?> type) {
        return FIELDS_BY_CLASS.get(type);
    }

    /** Returns a container's elements, or else an object's field values. Skips fields that the module system makes inaccessible. */
    public static List<@Nullable Object> parts(Object object) {
        return switch (object) {
            case Collection<?> collection -> new ArrayList<>(collection);
            case Map<?, ?> map -> new ArrayList<>(map.entrySet());
            case Map.Entry<?, ?> entry -> Arrays.asList(entry.getKey(), entry.getValue());
            case Optional<?> optional -> new ArrayList<>(optional.stream().toList());
            default -> object.getClass().isArray() ? elementsOf(object) : fieldValuesOf(object);
        };
    }

    private static List<@Nullable Object> elementsOf(Object array) {
        return IntStream.range(0, Array.getLength(array))
                .mapToObj(i -> Array.get(array, i))
                .toList();
    }

    private static List<@Nullable Object> fieldValuesOf(Object object) {
        List<@Nullable Object> parts = new ArrayList<>();
        for (Field field : of(object.getClass())) {
            try {
                parts.add(field.get(object));
            } catch (IllegalAccessException e) {
                // Its module is not open to this one.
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
