package dev.lockstep.readthrough.internal.cache.format;

import java.lang.reflect.Field;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * A hash of the fields of a value's classes: their names and types. It changes when a release of the application adds, renames or
 * removes a field. Most codecs read the older value without an error, and leave the new field null.
 */
final class ValueShape {

    /** @param flat whether no field can hold another object of the application */
    private record ClassShape(long hash, boolean flat) {}

    private static final ClassValue<ClassShape> SHAPES = new ClassValue<>() {
        @Override
        protected ClassShape computeValue(Class<?> type) {
            List<Field> fields = ObjectFields.of(type);
            String text = fields.stream()
                    .map(field -> field.getName() + " " + field.getType().getSimpleName())
                    .sorted()
                    .collect(Collectors.joining(","));
            return new ClassShape(
                    fields.isEmpty() ? 0 : HexFormat.fromHexDigitsToLong(Digest.of(text), 0, 10),
                    fields.stream()
                            .map(Field::getType)
                            .allMatch(fieldType -> fieldType.isPrimitive()
                                    || fieldType.isEnum()
                                    || fieldType == String.class
                                    || fieldType.getSuperclass() == Number.class));
        }
    };

    private ValueShape() {}

    /** Whether the value has no fields of the application, like numbers and strings. */
    private static boolean isPlain(Object value) {
        return value instanceof String || (ObjectFields.isOpaque(value.getClass()) && !ObjectFields.isContainer(value));
    }

    /**
     * Sums the hashes of the distinct classes in a value's object graph; 0 if it contains no application class.
     *
     * @param value the object decoded by the codec. The loader's original may have other classes, or load lazily when it is inspected
     */
    static long of(Object value) {
        ClassShape outer = SHAPES.get(value.getClass());
        if (outer.flat && !ObjectFields.isContainer(value)) {
            return outer.hash;
        }
        Set<ClassShape> shapes = new HashSet<>();
        Set<Object> visited = Collections.newSetFromMap(new IdentityHashMap<>());
        Deque<Object> pending = new ArrayDeque<>();
        pending.add(value);
        while (!pending.isEmpty()) {
            Object next = pending.pop();
            ClassShape shape = SHAPES.get(next.getClass());
            shapes.add(shape);
            if ((!shape.flat || ObjectFields.isContainer(next)) && visited.add(next)) {
                addParts(next, pending);
            }
        }
        return shapes.stream().mapToLong(ClassShape::hash).sum();
    }

    private static void addParts(Object object, Deque<Object> pending) {
        try {
            for (Object part : ObjectFields.parts(object)) {
                if (part != null && !isPlain(part)) {
                    pending.add(part);
                }
            }
        } catch (RuntimeException e) {
            // A lazy collection of JPA that was stored without its elements.
        }
    }
}
