package dev.lockstep.format.internal.command;

import dev.lockstep.format.internal.key.Glob;
import dev.lockstep.format.internal.key.KeyText;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Checks whether two copies from different sources could write the same key in their shared target. A pure function. */
public final class SelectionOverlap {
    /* The configured filters and mappings decide, not the current keys: a copy deletes every selected key that its source lacks. Only the
     * prefix before a pattern's first wildcard is compared, so two copies may be refused although no key matches both. */

    private SelectionOverlap() {}

    /** An example of two keys that would become one, as text for the user; null if there can be none. */
    public static @Nullable String findCollision(KeySelection mine, KeySelection theirs) {
        int database = sharedTargetDatabase(mine, theirs);
        if (database < 0) {
            return null;
        }
        // Two prefixes collide if, once mapped, one begins with the other: user: and user:old: both select user:old:1.
        // So take the longer mapped prefix, and check whether each selection has source keys that are mapped to it.
        for (byte[] myPrefix : sourceKeyPrefixes(mine)) {
            for (byte[] theirPrefix : sourceKeyPrefixes(theirs)) {
                byte[] myMapped = mine.mapping().targetName(myPrefix);
                byte[] theirMapped = theirs.mapping().targetName(theirPrefix);
                byte[] targetPrefix = myMapped.length > theirMapped.length ? myMapped : theirMapped;
                byte[] mySourcePrefix = sourcePrefixFor(targetPrefix, myPrefix, mine);
                byte[] theirSourcePrefix = sourcePrefixFor(targetPrefix, theirPrefix, theirs);
                if (mySourcePrefix != null && theirSourcePrefix != null) {
                    int myDatabase = mine.sourceDatabases(database).get(0);
                    int theirDatabase = theirs.sourceDatabases(database).get(0);
                    return "the key " + example(mySourcePrefix, myDatabase) + " from this source and the key "
                            + example(theirSourcePrefix, theirDatabase) + " from the other source would both become "
                            + example(targetPrefix, database);
                }
            }
        }
        return null;
    }

    /**
     * The first target database that both copies write to; -1 if there is none. It suffices to test every number that an option mentions,
     * for source or target, and one that no option mentions. {@code hasDatabase} takes a target number.
     */
    private static int sharedTargetDatabase(KeySelection mine, KeySelection theirs) {
        TreeSet<Integer> candidates = new TreeSet<>();
        for (KeySelection selection : List.of(mine, theirs)) {
            candidates.addAll(selection.databases());
            for (int mapped : selection.mapping().mappedDatabases()) {
                candidates.addAll(List.of(mapped, selection.mapping().targetDatabase(mapped)));
            }
        }
        int unmentioned = 0;
        while (candidates.contains(unmentioned)) {
            unmentioned++;
        }
        candidates.add(unmentioned);
        return candidates.stream()
                .filter(database -> mine.hasDatabase(database) && theirs.hasDatabase(database))
                .findFirst()
                .orElse(-1);
    }

    /**
     * The source prefixes to test: the literal prefix of each include pattern, and each longer prefix that has its own mapping. For
     * example, the pattern {@code user:*} and a mapping of {@code user:old:} yield {@code user:} and {@code user:old:}.
     */
    private static List<byte[]> sourceKeyPrefixes(KeySelection selection) {
        List<byte[]> prefixes = new ArrayList<>();
        for (Glob pattern : selection.filter().effectiveIncludes()) {
            byte[] prefix = pattern.literalPrefix();
            prefixes.add(prefix);
            prefixes.addAll(selection.mapping().longerPrefixes(prefix));
        }
        return prefixes;
    }

    /** Extends a source prefix so that it is mapped to {@code target}; null if no selected key can start that way. */
    private static byte @Nullable [] sourcePrefixFor(byte[] target, byte[] prefix, KeySelection selection) {
        int mappedLength = selection.mapping().targetName(prefix).length;
        byte[] source = Arrays.copyOf(prefix, prefix.length + target.length - mappedLength);
        System.arraycopy(target, mappedLength, source, prefix.length, target.length - mappedLength);
        boolean excluded =
                selection.filter().exclude().stream().anyMatch(pattern -> pattern.matchesAllWithPrefix(source));
        return !excluded && Arrays.equals(selection.mapping().targetName(source), target) ? source : null;
    }

    /** Makes up a key with this prefix, by appending 1. */
    private static String example(byte[] prefix, int database) {
        return "'" + KeyText.excerpt(prefix) + "1' (database " + database + ")";
    }
}
