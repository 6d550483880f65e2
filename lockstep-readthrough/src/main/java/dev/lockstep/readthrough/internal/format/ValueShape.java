package dev.lockstep.readthrough.internal.format;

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
    private record Kind(long number, boolean flat) {}

    private static final ClassValue<Kind> KINDS = new ClassValue<>() {
        @Override
        protected Kind computeValue(Class<?> type) {
            List<Field> fields = ObjectFields.of(type);
            String text = fields.stream()
                    .map(field -> field.getName() + " " + field.getType().getSimpleName())
                    .sorted()
                    .collect(Collectors.joining(","));
            return new Kind(
                    fields.isEmpty() ? 0 : HexFormat.fromHexDigitsToLong(Digest.of(text), 0, 10),
                    fields.stream()
                            .map(Field::getType)
                            .allMatch(one -> one.isPrimitive()
                                    || one.isEnum()
                                    || one == String.class
                                    || one.getSuperclass() == Number.class));
        }
    };

    private ValueShape() {}

    /** Whether the value has no fields of the application, like numbers and strings. */
    private static boolean isPlain(Object value) {
        return value instanceof String || (ObjectFields.isWhole(value.getClass()) && !ObjectFields.isContainer(value));
    }

    /**
     * The sum over the classes in a value; 0 if it has none of the application.
     *
     * @param value as the codec has made it: the loader's object may be of other classes, or load more when it is looked at
     */
    static long of(Object value) {
        Kind outer = KINDS.get(value.getClass());
        if (outer.flat && !ObjectFields.isContainer(value)) {
            return outer.number;
        }
        Set<Kind> kinds = new HashSet<>();
        Set<Object> seen = Collections.newSetFromMap(new IdentityHashMap<>());
        Deque<Object> open = new ArrayDeque<>();
        open.add(value);
        while (!open.isEmpty()) {
            Object next = open.pop();
            Kind kind = KINDS.get(next.getClass());
            kinds.add(kind);
            if ((!kind.flat || ObjectFields.isContainer(next)) && seen.add(next)) {
                addParts(next, open);
            }
        }
        return kinds.stream().mapToLong(Kind::number).sum();
    }

    private static void addParts(Object whole, Deque<Object> open) {
        try {
            for (Object part : ObjectFields.parts(whole)) {
                if (part != null && !isPlain(part)) {
                    open.add(part);
                }
            }
        } catch (RuntimeException e) {
            // A lazy collection of JPA that was stored without its elements.
        }
    }
}
