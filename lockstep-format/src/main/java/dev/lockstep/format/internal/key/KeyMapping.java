package dev.lockstep.format.internal.key;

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
 * Maps source database numbers and key names to those in the target ({@code --map-database}, {@code --map-prefix}). For example, the prefix
 * rule {@code old:=new:} turns {@code old:1} into {@code new:1}. Immutable.
 *
 * <p>Each target name corresponds to at most one source name, so a source key {@code new:1} would be a conflict in this example. Several
 * databases may be merged into one.
 *
 * <p>A load of RDB and AOF files may add a second step, the {@code Staging}: it writes some keys under temporary names, and later renames
 * them to their final (mapped) names.
 */
public final class KeyMapping {

    public static final KeyMapping NONE = new KeyMapping(Map.of(), List.of(), Staging.NONE);

    public static final String CONFLICT_ADVICE =
            "Rename or delete the conflicting key on the source, skip it with --exclude, or choose another mapping";

    private final TreeMap<Integer, Integer> databases;
    /** The longest old prefix first. */
    private final List<Prefix> prefixes;

    private final Staging staging;

    @SuppressWarnings("ArrayRecordComponent") // nobody compares prefixes
    private record Prefix(byte[] from, byte[] to) {
        @Override
        public String toString() {
            return escape(from) + "=" + escape(to);
        }
    }

    private KeyMapping(Map<Integer, Integer> databases, List<Prefix> prefixes, Staging staging) {
        this.staging = staging;
        this.databases = new TreeMap<>(databases);
        this.prefixes = prefixes;
    }

    /** @throws IllegalArgumentException if a number is negative */
    public KeyMapping withDatabase(int from, int to) {
        if (from < 0 || to < 0) {
            throw new IllegalArgumentException("Database numbers must not be negative, but got " + from + "=" + to);
        }
        if (databases.getOrDefault(from, to) != to) {
            throw new IllegalArgumentException("Database " + from + " is mapped to both " + databases.get(from)
                    + " and " + to + "; expected only one mapping");
        }
        Map<Integer, Integer> updated = new TreeMap<>(databases);
        if (from != to) {
            updated.put(from, to);
        }
        return new KeyMapping(updated, prefixes, staging);
    }

    /**
     * Either prefix may be empty, and may have a byte as {@code \xHH}.
     *
     * @throws IllegalArgumentException if two prefixes could give two keys the same name
     */
    public KeyMapping withPrefix(String from, String to) {
        Prefix added = new Prefix(unescape(from), unescape(to));
        if (MetadataKeys.isMetadataKey(ByteBuffer.wrap(added.to()))) {
            throw new IllegalArgumentException("The prefix '" + MetadataKeys.PREFIX
                    + "' is reserved for Lockstep's metadata keys; choose another prefix");
        }
        for (Prefix other : prefixes) {
            if (other.toString().equals(added.toString())) {
                return this;
            }
            if (Arrays.equals(other.from(), added.from())) {
                throw new IllegalArgumentException("The prefix mappings '" + other + "' and '" + added
                        + "' have the same source prefix; remove one of them");
            }
            if (startsWith(other.to(), added.to()) || startsWith(added.to(), other.to())) {
                throw new IllegalArgumentException("The prefix mappings '" + other + "' and '" + added
                        + "' could map two keys to the same name, because one target prefix begins with the other."
                        + " Choose target prefixes that do not overlap");
            }
        }
        List<Prefix> updated = new ArrayList<>(prefixes);
        updated.add(added);
        updated.sort(
                Comparator.comparingInt((Prefix each) -> -each.from().length).thenComparing(Prefix::toString));
        return new KeyMapping(databases, List.copyOf(updated), staging);
    }

    /** The same mapping, followed by staging under temporary names. The staging is not stored in a target. */
    public KeyMapping withStaging(Staging newStaging) {
        return new KeyMapping(databases, prefixes, newStaging);
    }

    public Staging staging() {
        return staging;
    }

    public boolean isIdentity() {
        return databases.isEmpty() && !renamesKeys();
    }

    /** Whether nothing is mapped, except that a few keys may get temporary names. */
    public boolean keepsDatabasesAndMostNames() {
        return databases.isEmpty() && prefixes.isEmpty() && !staging.stagesAllKeys();
    }

    public boolean renamesKeys() {
        return !prefixes.isEmpty() || !staging.isNone();
    }

    /** The source's databases that get other numbers. */
    public List<Integer> mappedDatabases() {
        return List.copyOf(databases.keySet());
    }

    public int targetDatabase(int source) {
        return databases.getOrDefault(source, source);
    }

    /** The source's databases that become this one of the target, in order. */
    public List<Integer> sourceDatabases(int target) {
        List<Integer> sources = new ArrayList<>();
        if (targetDatabase(target) == target) {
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

    /** The name that a source key is written under: its longest matching prefix is replaced, and then it is staged if a load needs that. */
    public byte[] targetName(byte[] source) {
        return staging.loadName(source, /* finalName= */ applyPrefixes(source));
    }

    private byte[] applyPrefixes(byte[] source) {
        for (Prefix prefix : prefixes) {
            if (startsWith(source, prefix.from())) {
                return replacePrefix(source, prefix.from(), prefix.to());
            }
        }
        return source;
    }

    /** The source's name for a key of the target; null if no key gets this name. */
    public byte @Nullable [] sourceName(byte[] target) {
        if (staging.isNone()) {
            return revertPrefixes(target);
        }
        // There are two candidates; the right one maps forward to the target's name. First, this load may have staged
        // the name. A copy's temporary key in the files is staged without a prefix mapping.
        byte[] finalName = Staging.finalNameOf(target);
        byte[] source = staging.loadsTempKey(finalName) ? finalName : revertPrefixes(finalName);
        if (source != null && Arrays.equals(targetName(source), target)) {
            return source;
        }
        source = revertPrefixes(target); // second, an earlier load may have left this staged name in the files
        return source != null && Arrays.equals(targetName(source), target) ? source : null;
    }

    private byte @Nullable [] revertPrefixes(byte[] target) {
        byte[] source = target;
        for (Prefix prefix : prefixes) {
            if (startsWith(target, prefix.to())) {
                source = replacePrefix(target, prefix.to(), prefix.from());
            }
        }
        return Arrays.equals(applyPrefixes(source), target) ? source : null;
    }

    /** Why a key of the source cannot have its name at the target, as text for the user; null if it can. */
    @SuppressWarnings("ReferenceEquality")
    public @Nullable String findConflict(byte[] source) {
        byte[] name = applyPrefixes(source);
        boolean isRenamed = name != source; // the same array is returned if no prefix matches
        if (isRenamed && MetadataKeys.isMetadataKey(ByteBuffer.wrap(name))) {
            return "the key '" + KeyText.abbreviate(source) + "' would become '" + KeyText.abbreviate(name)
                    + "', which is reserved for Lockstep's metadata keys";
        }
        if (isRenamed || Arrays.equals(revertPrefixes(name), source)) {
            return null;
        }
        // The key keeps its name, but begins with a new prefix, so a renamed key may get the same name.
        Prefix colliding = prefixes.stream()
                .filter(prefix -> startsWith(name, prefix.to()))
                .findFirst()
                .orElseThrow();
        return "the keys '" + KeyText.abbreviate(replacePrefix(name, colliding.to(), colliding.from())) + "' and '"
                + KeyText.abbreviate(source) + "' would both become '" + KeyText.abbreviate(name) + "'";
    }

    /** Whether a renamed key could collide with one that keeps its name. A rule with an empty old prefix renames all, so none can. */
    public boolean mayConflict() {
        return !prefixes.isEmpty() && prefixes.getLast().from().length > 0;
    }

    /** Whether the same rule, or none, applies to all keys that start with this prefix. */
    public boolean mapsUniformly(byte[] keyPrefix) {
        return longerPrefixes(keyPrefix).isEmpty();
    }

    /** The mapped source prefixes that match only some of the keys with this prefix. */
    public List<byte[]> longerPrefixes(byte[] keyPrefix) {
        return prefixes.stream()
                .map(prefix -> prefix.from().clone())
                .filter(from -> from.length > keyPrefix.length && startsWith(from, keyPrefix))
                .toList();
    }

    private static boolean startsWith(byte[] key, byte[] prefix) {
        return key.length >= prefix.length && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
    }

    private static byte[] replacePrefix(byte[] key, byte[] from, byte[] to) {
        byte[] name = Arrays.copyOf(to, to.length + key.length - from.length);
        System.arraycopy(key, from.length, name, to.length, key.length - from.length);
        return name;
    }

    private static byte[] unescape(String text) {
        byte[] input = text.getBytes(StandardCharsets.UTF_8);
        ByteArrayOutputStream bytes = new ByteArrayOutputStream(input.length);
        for (int i = 0; i < input.length; i++) {
            if (input[i] == '\\'
                    && i + 3 < input.length
                    && input[i + 1] == 'x'
                    && HexFormat.isHexDigit(input[i + 2])
                    && HexFormat.isHexDigit(input[i + 3])) {
                bytes.write(HexFormat.fromHexDigit(input[i + 2]) << 4 | HexFormat.fromHexDigit(input[i + 3]));
                i += 3;
            } else {
                bytes.write(input[i]);
            }
        }
        return bytes.toByteArray();
    }

    /** Writes separators, quotes and unprintable bytes as {@code \xHH}. */
    private static String escape(byte[] prefix) {
        return KeyText.encode(prefix, ",=\\'\"", "\\x");
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof KeyMapping && toString().equals(other.toString());
    }

    @Override
    public int hashCode() {
        return toString().hashCode();
    }

    /** Empty, or parts that each begin with a space. The target stores it with the selection of keys. */
    @Override
    public String toString() {
        return formatOption(" map-database=", databases.entrySet()) + formatOption(" map-prefix=", prefixes);
    }

    private static String formatOption(String name, Collection<?> pairs) {
        return pairs.isEmpty() ? "" : pairs.stream().map(Object::toString).collect(Collectors.joining(",", name, ""));
    }
}
