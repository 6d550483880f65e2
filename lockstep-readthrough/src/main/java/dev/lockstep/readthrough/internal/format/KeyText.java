package dev.lockstep.readthrough.internal.format;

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
 * A key's name in Redis, and a stamp that distinguishes it from other keys of that name.
 *
 * <p>The name is the key's {@code toString()}, as people and the first release know it. That text may differ for the same key, so its
 * unstable parts are replaced: arrays, objects without a text, the order of sets and maps, the last zeros of decimals. And different
 * keys may have one text, so an entry carries a stamp of its key's structure. Such keys replace each other's entry, and never return
 * it.
 *
 * @param stamp empty for a key that is nothing but its text
 * @param renamed whether writers of the first release delete this key under another name, so that its entry here would become old
 */
public record KeyText(String name, String stamp, boolean renamed) {

    private static final int DEEPEST = 32;
    /** Numbers stay in their order. */
    private static final Comparator<Part> ORDER = Comparator.<Part>comparingInt(part -> part.name.length())
            .thenComparing(Part::name)
            .thenComparing(Part::exact);

    /**
     * @param text its {@code toString()}
     * @param exact differs for different parts
     * @param hadAddress whether the text has an address in this JVM, by which no other process could name it
     */
    private record Part(String text, String name, String exact, boolean hadAddress, List<Part> parts) {
        Part(String text, String name, String exact, boolean hadAddress) {
            this(text, name, exact, hadAddress, List.of());
        }

        /** This part if the text shows it as a whole, or else its parts: a toString() may write a list in its own way. */
        Stream<Part> shownIn(String whole) {
            return whole.contains(text) ? Stream.of(this) : parts.stream().flatMap(part -> part.shownIn(whole));
        }
    }

    /**
     * The name and the stamp of a key.
     *
     * @throws IllegalArgumentException if other processes cannot know this key by any text
     */
    public static KeyText of(Object key) {
        String text = key.toString();
        if (key instanceof String || key instanceof Integer || key instanceof Long || key instanceof UUID) {
            return new KeyText(text, "", false);
        }
        if (isAddress(key, text)) {
            throw nameless(key);
        }
        Part whole = part(key, text, Collections.newSetFromMap(new IdentityHashMap<>()));
        return new KeyText(
                whole.name,
                whole.exact.equals(quoted(whole.name)) ? "" : Digest.of(whole.exact),
                !whole.hadAddress && !whole.name.equals(text));
    }

    /**
     * @param around the text of the whole key; null if all of this part belongs to the name
     * @param holders the objects that this one is a part of
     */
    private static Part part(@Nullable Object object, @Nullable String around, Set<Object> holders) {
        if (object == null || !holders.add(object)) {
            return new Part("null", "null", "-", false);
        }
        if (holders.size() > DEEPEST) {
            throw nameless(object);
        }
        Part part = describe(object, around, holders);
        holders.remove(object);
        return part;
    }

    private static Part describe(Object object, @Nullable String around, Set<Object> holders) {
        String text = object.toString();
        if (object instanceof BigDecimal decimal) {
            BigDecimal least = decimal.stripTrailingZeros();
            String name = least.scale() < 0 && least.scale() > -100 ? least.toPlainString() : least.toString();
            return new Part(text, name, quoted(name), false);
        }
        if (object instanceof Date date) {
            return new Part(text, text, quoted(text) + millis(date), false);
        }
        boolean hashed = isAddress(object, text);
        // A hashCode() of the class' own gives the same text in every process.
        if (hashed && object.hashCode() == System.identityHashCode(object)) {
            boolean shown = around == null || around.contains(text);
            return shown || object.getClass().isArray()
                    ? byContent(object, text, shown ? null : around, holders)
                    : new Part(text, text, "?", false);
        }
        boolean open = object instanceof Record || ObjectFields.isContainer(object);
        List<Part> parts = new ArrayList<>();
        for (Object one : ObjectFields.parts(object)) {
            if (open || (isSimple(one) && (hashed || text.contains(String.valueOf(one))))) {
                parts.add(part(one, around, holders));
            }
        }
        if ((object instanceof Set || object instanceof Map) && isUsual(text, parts)) {
            return sorted(object, text, parts);
        }
        String name = respelled(
                text, parts.stream().flatMap(part -> part.shownIn(text)).toList());
        return new Part(
                text,
                name,
                parts.isEmpty() ? quoted(name) : quoted(name) + exact(parts),
                parts.stream().anyMatch(Part::hadAddress),
                parts);
    }

    @SuppressWarnings("JavaUtilDate") // the application's choice
    private static long millis(Date date) {
        return date.getTime();
    }

    /** An ordinary class may hold anything, such as entities that load more: only these fields are safe to look at. */
    private static boolean isSimple(@Nullable Object field) {
        return field instanceof String
                || field instanceof Date
                || field instanceof BigDecimal
                || (field != null && field.getClass().isArray());
    }

    private static Part byContent(Object object, String text, @Nullable String around, Set<Object> holders) {
        List<Part> parts = ObjectFields.parts(object).stream()
                .map(one -> part(one, around, holders))
                .toList();
        boolean array = object.getClass().isArray();
        if (parts.isEmpty() && !array) {
            throw nameless(object);
        }
        return new Part(
                text,
                (array ? "" : object.getClass().getSimpleName()) + names(parts, "[", "]"),
                exact(parts),
                around == null || parts.stream().anyMatch(Part::hadAddress),
                parts);
    }

    /** Whether the text of a set or map has nothing but its elements, in brackets. */
    private static boolean isUsual(String text, List<Part> parts) {
        String elements = parts.stream().map(Part::text).collect(Collectors.joining(", "));
        return text.length() == elements.length() + 2 && text.startsWith(elements, 1);
    }

    private static Part sorted(Object object, String text, List<Part> parts) {
        List<Part> sorted = parts.stream().sorted(ORDER).toList();
        // A loader may go by an order that the caller has chosen.
        boolean chosen = object instanceof LinkedHashSet
                || object instanceof LinkedHashMap
                || object instanceof SortedSet
                || object instanceof SortedMap;
        return new Part(
                text,
                object instanceof Map ? names(sorted, "{", "}") : names(sorted, "[", "]"),
                exact(chosen ? parts : sorted),
                parts.stream().anyMatch(Part::hadAddress));
    }

    /** The text with the names of its parts. */
    private static String respelled(String text, List<Part> parts) {
        StringBuilder name = new StringBuilder();
        int done = 0;
        for (Part part : parts) {
            int at = text.indexOf(part.text, done);
            if (at >= 0 && !isDigit(text, at - 1) && !isDigit(text, at + part.text.length())) {
                name.append(text, done, at).append(part.name);
                done = at + part.text.length();
            }
        }
        String result = name.append(text, done, text.length()).toString();
        for (Part part : parts) {
            if (part.hadAddress) {
                result = result.replace(part.text, part.name); // a toString() may have its own order
            }
        }
        return result;
    }

    private static boolean isDigit(String text, int at) {
        return at >= 0 && at < text.length() && Character.isDigit(text.charAt(at));
    }

    private static String names(List<Part> parts, String before, String after) {
        return parts.stream().map(Part::name).collect(Collectors.joining(", ", before, after));
    }

    private static String exact(List<Part> parts) {
        return parts.stream().map(Part::exact).collect(Collectors.joining(",", "(", ")"));
    }

    private static String quoted(String text) {
        return text.length() + ":" + text;
    }

    private static boolean isAddress(Object object, String text) {
        String type = object.getClass().getName();
        return text.startsWith(type) && text.equals(type + "@" + Integer.toHexString(object.hashCode()));
    }

    private static IllegalArgumentException nameless(Object object) {
        return new IllegalArgumentException(
                "A key, or a part of it, of type " + object.getClass().getName()
                        + " has no text of its own, or lies more than " + DEEPEST
                        + " levels deep. Expected a key whose toString() says which one it is,"
                        + " such as a number, a String, a UUID or a record of these");
    }
}
