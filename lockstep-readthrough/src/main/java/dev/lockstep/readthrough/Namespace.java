package dev.lockstep.readthrough;

import java.util.List;

/**
 * A part of a cache that has its own keys and can be cleared separately, such as that of one tenant.
 *
 * @param name takes the place of the cache's name in its Redis keys, which are {@code NAME:~v2:KEY}. A name that contains {@code :~} is
 *     the whole prefix
 * @param variant usually empty. Readers get only values that were stored with their own variant; writers delete those of any
 * @param parents the names of other namespaces. Clearing one of them clears this one too, for readers that list it
 * @see ReadThrough#in
 */
public record Namespace(String name, String variant, List<String> parents) {

    /** Follows the name in Redis keys. */
    public static final String SUFFIX = ":~v2";

    public Namespace {
        if (name.isBlank()) {
            throw new IllegalArgumentException("Invalid namespace name \"" + name + "\": a name is required");
        }
        parents = List.copyOf(parents);
    }

    /** A namespace without a variant and without parents. */
    public static Namespace of(String name) {
        return new Namespace(name, "", List.of());
    }
}
