package dev.lockstep.readthrough.internal.cache.format;

import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Date;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The Redis name of an application's cache key, and a fingerprint that distinguishes it from other keys with that name.
 *
 * <p>Equal keys must have the same name in all processes, or a writer would not delete what a reader has cached. So the name is the key's
 * {@code toString()}, with these parts normalized: arrays, objects without their own {@code toString()}, the order of sets and maps, and
 * trailing zeros of decimals. For example, the set {@code [2, 1]} becomes {@code [1, 2]}.
 *
 * <p>Different keys may have the same name, such as {@code List.of("a, b")} and {@code List.of("a", "b")}. So each entry stores a hash of
 * its key's structure. Such keys overwrite each other's entry, but never get each other's value.
 *
 * @param fingerprint that hash; empty if the name fully identifies the key
 */
public record KeyText(String name, String fingerprint) {

    private static final int MAX_DEPTH = 32;
    /** By length first, so that numbers sort numerically. */
    private static final Comparator<Part> ORDER = Comparator.<Part>comparingInt(part -> part.name.length())
            .thenComparing(Part::name)
            .thenComparing(Part::structure);

    /**
     * A key, or one of its fields or elements.
     *
     * @param text its {@code toString()}
     * @param name the normalized text
     * @param structure an unambiguous encoding, from which the fingerprint is computed: {@code 6:[a, b](1:a,1:b)} for a list of a and b
     * @param hasIdentityHash whether the text contains an identity hash code, which no other process can reproduce
     */
    private record Part(String text, String name, String structure, boolean hasIdentityHash, List<Part> parts) {
        Part(String text, String name, String structure, boolean hasIdentityHash) {
            this(text, name, structure, hasIdentityHash, List.of());
        }

        /**
         * Returns this part if its text occurs in {@code whole}. Otherwise searches its children, since a toString() may format a list in
         * its own way.
         */
        Stream<Part> partsVisibleIn(String whole) {
            return whole.contains(text) ? Stream.of(this) : parts.stream().flatMap(part -> part.partsVisibleIn(whole));
        }
    }

    /** @throws IllegalArgumentException if the key has no text that is the same in all processes */
    public static KeyText of(Object key) {
        String text = key.toString();
        if (key instanceof String || key instanceof Integer || key instanceof Long || key instanceof UUID) {
            return new KeyText(text, "");
        }
        if (isDefaultToString(key, text)) {
            throw unsupportedKeyError(key);
        }
        Part whole = toPart(key, text, Collections.newSetFromMap(new IdentityHashMap<>()));
        boolean nameTellsAll = whole.structure.equals(lengthPrefixed(whole.name));
        return new KeyText(whole.name, nameTellsAll ? "" : Digest.of(whole.structure));
    }

    /**
     * Converts a key, or one of its fields or elements, recursively.
     *
     * @param wholeKeyText the top-level key's toString(). An object contributes to the name only if its own text occurs in it. Null inside
     *     an object that is named by its content, where every child contributes
     * @param ancestors the enclosing objects, to detect cycles
     */
    private static Part toPart(@Nullable Object object, @Nullable String wholeKeyText, Set<Object> ancestors) {
        if (object == null || !ancestors.add(object)) {
            return new Part("null", "null", "-", /* hasIdentityHash= */ false); // null, or a cycle
        }
        if (ancestors.size() > MAX_DEPTH) {
            throw unsupportedKeyError(object);
        }
        Part part = describe(object, wholeKeyText, ancestors);
        ancestors.remove(object);
        return part;
    }

    private static Part describe(Object object, @Nullable String wholeKeyText, Set<Object> ancestors) {
        String text = object.toString();
        if (object instanceof BigDecimal decimal) {
            BigDecimal stripped = decimal.stripTrailingZeros();
            // Write 100 rather than 1E+2, unless the exponent is huge.
            String name =
                    stripped.scale() < 0 && stripped.scale() > -100 ? stripped.toPlainString() : stripped.toString();
            return new Part(text, name, lengthPrefixed(name), /* hasIdentityHash= */ false);
        }
        // A Date's text omits the milliseconds, so add them to the structure.
        if (object instanceof Date date) {
            return new Part(text, text, lengthPrefixed(text) + epochMillis(date), /* hasIdentityHash= */ false);
        }
        boolean defaultToString = isDefaultToString(object, text);
        // An identity hash differs between processes, unlike an overridden hashCode(). So describe such an object by
        // its content. If it is not an array and does not appear in the key's text, a placeholder is enough.
        if (defaultToString && object.hashCode() == System.identityHashCode(object)) {
            boolean visible = wholeKeyText == null || wholeKeyText.contains(text);
            return visible || object.getClass().isArray()
                    ? describeByContent(object, text, visible ? null : wholeKeyText, ancestors)
                    : new Part(text, text, "?", /* hasIdentityHash= */ false);
        }
        return describeByText(object, text, defaultToString, wholeKeyText, ancestors);
    }

    /**
     * Names an object by its text, in which the text of each child is normalized. Records and containers contribute all their children.
     * Other classes contribute only simple fields, and if they override toString(), only the fields that it prints.
     */
    private static Part describeByText(
            Object object, String text, boolean defaultToString, @Nullable String wholeKeyText, Set<Object> ancestors) {
        boolean includeAllParts = object instanceof Record || ObjectFields.isContainer(object);
        List<Part> parts = new ArrayList<>();
        for (Object child : ObjectFields.parts(object)) {
            if (includeAllParts || (isSimple(child) && (defaultToString || text.contains(String.valueOf(child))))) {
                parts.add(toPart(child, wholeKeyText, ancestors));
            }
        }
        if ((object instanceof Set || object instanceof Map) && hasStandardFormat(text, parts)) {
            return describeSorted(object, text, parts);
        }
        String name = substituteNames(
                text, parts.stream().flatMap(part -> part.partsVisibleIn(text)).toList());
        return new Part(
                text,
                name,
                parts.isEmpty() ? lengthPrefixed(name) : lengthPrefixed(name) + joinStructures(parts),
                parts.stream().anyMatch(Part::hasIdentityHash),
                parts);
    }

    @SuppressWarnings("JavaUtilDate") // the application's choice
    private static long epochMillis(Date date) {
        return date.getTime();
    }

    /** Whether a field is safe to inspect. Other fields may hold anything, such as entities that load lazily. */
    private static boolean isSimple(@Nullable Object field) {
        return field instanceof String
                || field instanceof Date
                || field instanceof BigDecimal
                || (field != null && field.getClass().isArray());
    }

    /** Names an array or an object without its own toString() by its elements or fields, as in {@code [1, 2]} or {@code Point[1, 2]}. */
    private static Part describeByContent(
            Object object, String text, @Nullable String wholeKeyText, Set<Object> ancestors) {
        List<Part> parts = ObjectFields.parts(object).stream()
                .map(child -> toPart(child, wholeKeyText, ancestors))
                .toList();
        boolean array = object.getClass().isArray();
        if (parts.isEmpty() && !array) {
            throw unsupportedKeyError(object);
        }
        return new Part(
                text,
                (array ? "" : object.getClass().getSimpleName()) + joinNames(parts, "[", "]"),
                joinStructures(parts),
                wholeKeyText == null || parts.stream().anyMatch(Part::hasIdentityHash),
                parts);
    }

    /** Whether the text of a set or map has nothing but its elements, in brackets. */
    private static boolean hasStandardFormat(String text, List<Part> parts) {
        String elements = parts.stream().map(Part::text).collect(Collectors.joining(", "));
        return text.length() == elements.length() + 2 && text.startsWith(elements, 1);
    }

    private static Part describeSorted(Object object, String text, List<Part> parts) {
        List<Part> sorted = parts.stream().sorted(ORDER).toList();
        // The loaded value may depend on an explicit order, so the fingerprint preserves it.
        boolean orderMatters = object instanceof LinkedHashSet
                || object instanceof LinkedHashMap
                || object instanceof SortedSet
                || object instanceof SortedMap;
        return new Part(
                text,
                object instanceof Map ? joinNames(sorted, "{", "}") : joinNames(sorted, "[", "]"),
                joinStructures(orderMatters ? parts : sorted),
                parts.stream().anyMatch(Part::hasIdentityHash));
    }

    /** Replaces the text of each part by its normalized name. */
    private static String substituteNames(String text, List<Part> parts) {
        StringBuilder name = new StringBuilder();
        int copiedUpTo = 0;
        for (Part part : parts) {
            int index = text.indexOf(part.text, copiedUpTo);
            // Skip a match inside a longer number, such as 1.0 in 21.05.
            if (index >= 0 && !isDigit(text, index - 1) && !isDigit(text, index + part.text.length())) {
                name.append(text, copiedUpTo, index).append(part.name);
                copiedUpTo = index + part.text.length();
            }
        }
        String result = name.append(text, copiedUpTo, text.length()).toString();
        for (Part part : parts) {
            if (part.hasIdentityHash) {
                result = result.replace(part.text, part.name); // a toString() may have its own order
            }
        }
        return result;
    }

    private static boolean isDigit(String text, int index) {
        return index >= 0 && index < text.length() && Character.isDigit(text.charAt(index));
    }

    private static String joinNames(List<Part> parts, String before, String after) {
        return parts.stream().map(Part::name).collect(Collectors.joining(", ", before, after));
    }

    private static String joinStructures(List<Part> parts) {
        return parts.stream().map(Part::structure).collect(Collectors.joining(",", "(", ")"));
    }

    private static String lengthPrefixed(String text) {
        return text.length() + ":" + text;
    }

    private static boolean isDefaultToString(Object object, String text) {
        String type = object.getClass().getName();
        return text.startsWith(type) && text.equals(type + "@" + Integer.toHexString(object.hashCode()));
    }

    private static IllegalArgumentException unsupportedKeyError(Object object) {
        return new IllegalArgumentException(
                "A cache key or key part of type " + object.getClass().getName()
                        + " does not override toString(), or is nested more than " + MAX_DEPTH
                        + " levels deep. Use a key whose toString() identifies it, such as a number, a String, a UUID"
                        + " or a record of these");
    }
}
