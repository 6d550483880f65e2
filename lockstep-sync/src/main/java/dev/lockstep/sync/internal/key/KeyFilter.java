package dev.lockstep.sync.internal.key;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Selects the keys that match an include pattern, or all if there is none, and match no exclude pattern. Immutable. */
public record KeyFilter(List<Glob> include, List<Glob> exclude) {

    public static final KeyFilter ALL = new KeyFilter(List.of(), List.of());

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

    public boolean isAll() {
        return include.isEmpty() && exclude.isEmpty();
    }

    /** Whether the patterns select a key. One that a load is still building counts by its real name. */
    public boolean matchesRealName(byte[] key) {
        byte[] real = Staging.realName(key);
        return real == key ? matches(key) : matchesRealName(real);
    }

    private boolean matches(byte[] key) {
        return (include.isEmpty() || include.stream().anyMatch(glob -> glob.matches(key)))
                && exclude.stream().noneMatch(glob -> glob.matches(key));
    }

    /** Whether the patterns select a key, and it is none of the copy's own. */
    public boolean takes(byte[] key) {
        return !OwnKeys.has(ByteBuffer.wrap(key)) && matchesRealName(key);
    }

    /** The pattern for {@code SCAN MATCH}; null unless there is exactly one include pattern. */
    public byte @Nullable [] match() {
        return include.size() == 1 ? include.get(0).bytes() : null;
    }
}
