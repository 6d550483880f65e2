package dev.lockstep.format.internal.key;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Selects the keys that match an include pattern, or all if there is none, and match no exclude pattern. Immutable. */
public record KeyFilter(List<Glob> include, List<Glob> exclude) {

    public static final KeyFilter ALL = new KeyFilter(List.of(), List.of());

    private static final List<Glob> MATCH_ALL = List.of(new Glob("*"));

    public KeyFilter {
        include = List.copyOf(include);
        exclude = List.copyOf(exclude);
    }

    /** The same filter with other include patterns. */
    public KeyFilter including(String... patterns) {
        return new KeyFilter(Arrays.stream(patterns).map(Glob::new).toList(), exclude);
    }

    /** The same filter with other exclude patterns. */
    public KeyFilter excluding(String... patterns) {
        return new KeyFilter(include, Arrays.stream(patterns).map(Glob::new).toList());
    }

    /** The include patterns; {@code *} if there is none. */
    public List<Glob> effectiveIncludes() {
        return include.isEmpty() ? MATCH_ALL : include;
    }

    public boolean isAll() {
        return include.isEmpty() && exclude.isEmpty();
    }

    /**
     * Whether the patterns select a key. A load of files may build a key under a temporary name that wraps its final name; the patterns are
     * applied to the final name.
     */
    @SuppressWarnings("ReferenceEquality")
    public boolean matchesFinalName(byte[] key) {
        if (isAll()) {
            return true;
        }
        byte[] finalName = Staging.finalNameOf(key);
        // The same array is returned if the name is not temporary.
        return finalName == key ? matches(key) : matchesFinalName(finalName);
    }

    private boolean matches(byte[] key) {
        return (include.isEmpty() || include.stream().anyMatch(glob -> glob.matches(key)))
                && exclude.stream().noneMatch(glob -> glob.matches(key));
    }

    /** False if the patterns select no key that begins with these bytes. */
    public boolean mayMatchWithPrefix(byte[] prefix) {
        return (include.isEmpty() || include.stream().anyMatch(new Glob(prefix)::mayOverlap))
                && exclude.stream().noneMatch(glob -> glob.matchesAllWithPrefix(prefix));
    }

    /** Whether the patterns select a key, and it is not one of a copy's metadata keys. */
    public boolean selectsUserKey(byte[] key) {
        return !MetadataKeys.isMetadataKey(ByteBuffer.wrap(key)) && matchesFinalName(key);
    }

    /** The pattern for {@code SCAN MATCH}; null unless there is exactly one include pattern. */
    public byte @Nullable [] scanPattern() {
        return include.size() == 1 ? include.get(0).bytes() : null;
    }
}
