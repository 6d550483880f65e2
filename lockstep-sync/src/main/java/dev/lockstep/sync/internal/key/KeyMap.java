package dev.lockstep.sync.internal.key;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The database and the name that each key of the source gets at the target. Immutable.
 *
 * <p>A name at the target stands for at most one name at the source. Several databases may become one.
 */
public final class KeyMap {

    public static final KeyMap NONE = new KeyMap(Map.of(), List.of(), Staging.NONE);

    public static final String ADVICE =
            "Rename or delete such a key at the source, leave it out with --exclude, or choose another mapping";

    private final TreeMap<Integer, Integer> databases;
    /** The longest old prefix first. */
    private final List<Prefix> prefixes;

    private final Staging staging;

    @SuppressWarnings("ArrayRecordComponent") // nobody compares prefixes
    private record Prefix(byte[] from, byte[] to) {
        @Override
        public String toString() {
            return text(from) + "=" + text(to);
        }
    }

    private KeyMap(Map<Integer, Integer> databases, List<Prefix> prefixes, Staging staging) {
        this.staging = staging;
        this.databases = new TreeMap<>(databases);
        this.prefixes = prefixes;
    }

    /** @throws IllegalArgumentException if a number is negative */
    public KeyMap withDatabase(int from, int to) {
        if (from < 0 || to < 0) {
            throw new IllegalArgumentException("The number of a database is 0 or more; got " + from + "=" + to);
        }
        if (databases.getOrDefault(from, to) != to) {
            throw new IllegalArgumentException("Database " + from + " is mapped to " + databases.get(from) + " and to "
                    + to + "; expected one of them");
        }
        Map<Integer, Integer> more = new TreeMap<>(databases);
        if (from != to) {
            more.put(from, to);
        }
        return new KeyMap(more, prefixes, staging);
    }

    /**
     * Either prefix may be empty, and may have a byte as {@code \xHH}.
     *
     * @throws IllegalArgumentException if two prefixes could give two keys the same name
     */
    public KeyMap withPrefix(String from, String to) {
        Prefix added = new Prefix(bytes(from), bytes(to));
        if (OwnKeys.has(ByteBuffer.wrap(added.to()))) {
            throw new IllegalArgumentException(
                    "The prefix " + OwnKeys.PREFIX + " belongs to the copy's own keys; choose another one");
        }
        for (Prefix other : prefixes) {
            if (other.toString().equals(added.toString())) {
                return this;
            }
            if (Arrays.equals(other.from(), added.from())) {
                throw new IllegalArgumentException(
                        "'" + other + "' and '" + added + "' map the same prefix; expected one of them");
            }
            if (begins(other.to(), added.to()) || begins(added.to(), other.to())) {
                throw new IllegalArgumentException("'" + other + "' and '" + added + "' could give two keys the same"
                        + " name; expected new prefixes of which neither begins with the other");
            }
        }
        List<Prefix> more = new ArrayList<>(prefixes);
        more.add(added);
        more.sort(Comparator.comparingInt((Prefix each) -> -each.from().length).thenComparing(Prefix::toString));
        return new KeyMap(databases, List.copyOf(more), staging);
    }

    /** The same mapping, after which some keys get private names. It cannot be stored in a target. */
    public KeyMap with(Staging privateNames) {
        return new KeyMap(databases, prefixes, privateNames);
    }

    public Staging staging() {
        return staging;
    }

    public boolean isNone() {
        return databases.isEmpty() && !renames();
    }

    /** Whether nearly all keys keep their places: only a few get private names. */
    public boolean isNearlyNone() {
        return databases.isEmpty() && prefixes.isEmpty() && !staging.all();
    }

    public boolean renames() {
        return !prefixes.isEmpty() || !staging.isNone();
    }

    /** The source's databases that get other numbers. */
    public List<Integer> mappedDatabases() {
        return List.copyOf(databases.keySet());
    }

    /** The target's database for one of the source. */
    public int database(int source) {
        return databases.getOrDefault(source, source);
    }

    /** The source's databases that become this one of the target, in order. */
    public List<Integer> sourceDatabases(int target) {
        List<Integer> sources = new ArrayList<>();
        if (database(target) == target) {
            sources.add(target);
        }
        databases.forEach((from, to) -> {
            if (to == target) {
                sources.add(from);
            }
        });
        sources.sort(null);
        return sources;
    }

    /** The target's name for a key of the source. The longest prefix that fits counts. */
    public byte[] name(byte[] source) {
        return staging.name(source, realName(source));
    }

    private byte[] realName(byte[] source) {
        for (Prefix prefix : prefixes) {
            if (begins(source, prefix.from())) {
                return replaced(source, prefix.from(), prefix.to());
            }
        }
        return source;
    }

    /** The source's name for a key of the target; null if no key gets this name. */
    public byte @Nullable [] sourceName(byte[] target) {
        if (staging.isNone()) {
            return unmapped(target);
        }
        byte[] real = Staging.realName(target);
        byte[] source = staging.carries(real) ? real : unmapped(real);
        if (source != null && Arrays.equals(name(source), target)) {
            return source;
        }
        source = unmapped(target); // the files may have the private names of an earlier load
        return source != null && Arrays.equals(name(source), target) ? source : null;
    }

    private byte @Nullable [] unmapped(byte[] target) {
        byte[] source = target;
        for (Prefix prefix : prefixes) {
            if (begins(target, prefix.to())) {
                source = replaced(target, prefix.to(), prefix.from());
            }
        }
        return Arrays.equals(realName(source), target) ? source : null;
    }

    /** Why a key of the source cannot have its name at the target, as text for the user; null if it can. */
    public @Nullable String conflict(byte[] source) {
        byte[] name = realName(source);
        if (name != source && OwnKeys.has(ByteBuffer.wrap(name))) {
            return "the key '" + KeyText.brief(source) + "' would become '" + KeyText.brief(name)
                    + "', a name of the copy's own keys";
        }
        if (name != source || Arrays.equals(unmapped(name), source)) {
            return null;
        }
        Prefix taken = prefixes.stream()
                .filter(prefix -> begins(name, prefix.to()))
                .findFirst()
                .orElseThrow();
        return "the keys '" + KeyText.brief(replaced(name, taken.to(), taken.from())) + "' and '"
                + KeyText.brief(source) + "' would both become '" + KeyText.brief(name) + "'";
    }

    /** Whether some keys keep their names, while others get new ones. */
    public boolean mayConflict() {
        return !prefixes.isEmpty() && prefixes.get(prefixes.size() - 1).from().length > 0;
    }

    /** Whether the same prefix, or none, is replaced in all keys with this beginning. */
    public boolean treatsAlike(byte[] beginning) {
        return longerPrefixes(beginning).isEmpty();
    }

    /** The old prefixes that only some of the keys with this beginning have. */
    public List<byte[]> longerPrefixes(byte[] beginning) {
        return prefixes.stream()
                .map(prefix -> prefix.from().clone())
                .filter(from -> from.length > beginning.length && begins(from, beginning))
                .toList();
    }

    private static boolean begins(byte[] key, byte[] prefix) {
        return key.length >= prefix.length && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
    }

    private static byte[] replaced(byte[] key, byte[] from, byte[] to) {
        byte[] name = Arrays.copyOf(to, to.length + key.length - from.length);
        System.arraycopy(key, from.length, name, to.length, key.length - from.length);
        return name;
    }

    private static byte[] bytes(String text) {
        byte[] typed = text.getBytes(StandardCharsets.UTF_8);
        ByteArrayOutputStream bytes = new ByteArrayOutputStream(typed.length);
        for (int i = 0; i < typed.length; i++) {
            if (typed[i] == '\\'
                    && i + 3 < typed.length
                    && typed[i + 1] == 'x'
                    && HexFormat.isHexDigit(typed[i + 2])
                    && HexFormat.isHexDigit(typed[i + 3])) {
                bytes.write(HexFormat.fromHexDigit(typed[i + 2]) << 4 | HexFormat.fromHexDigit(typed[i + 3]));
                i += 3;
            } else {
                bytes.write(typed[i]);
            }
        }
        return bytes.toByteArray();
    }

    /** Writes separators, quotes and unprintable bytes as {@code \xHH}. */
    private static String text(byte[] prefix) {
        StringBuilder text = new StringBuilder();
        for (byte letter : prefix) {
            if (letter > ' ' && letter < 0x7f && ",=\\'\"".indexOf(letter) < 0) {
                text.append((char) letter);
            } else {
                text.append("\\x").append(HexFormat.of().toHexDigits(letter));
            }
        }
        return text.toString();
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof KeyMap && toString().equals(other.toString());
    }

    @Override
    public int hashCode() {
        return toString().hashCode();
    }

    /** Empty, or parts that each begin with a space. The target stores it with the selection of keys. */
    @Override
    public String toString() {
        return part(" map-database=", databases.entrySet()) + part(" map-prefix=", prefixes);
    }

    private static String part(String name, Collection<?> pairs) {
        return pairs.isEmpty() ? "" : pairs.stream().map(Object::toString).collect(Collectors.joining(",", name, ""));
    }
}
