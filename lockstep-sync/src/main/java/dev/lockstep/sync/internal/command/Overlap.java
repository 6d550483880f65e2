package dev.lockstep.sync.internal.command;

import dev.lockstep.sync.internal.key.Glob;
import dev.lockstep.sync.internal.key.KeyText;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Finds out whether two copies could write the same key of their target. A pure function. */
public final class Overlap {
    /* The options decide, not today's keys: a copy removes each key that it could have brought and its source lacks. Of a pattern
     * only the part before its first wildcard counts, so two copies may be refused although no key fits both. */

    private Overlap() {}

    /** An example of two keys that would become one, as text for the user; null if there can be none. */
    public static @Nullable String of(Selection mine, Selection theirs) {
        int database = sharedDatabase(mine, theirs);
        if (database < 0) {
            return null;
        }
        for (byte[] one : beginnings(mine)) {
            for (byte[] two : beginnings(theirs)) {
                byte[] first = mine.map().name(one);
                byte[] second = theirs.map().name(two);
                byte[] both = first.length > second.length ? first : second;
                byte[] inMine = leadingTo(both, one, mine);
                byte[] inTheirs = leadingTo(both, two, theirs);
                if (inMine != null && inTheirs != null) {
                    return "a key "
                            + example(inMine, mine.sourceDatabases(database).get(0)) + " of this source and a key "
                            + example(inTheirs, theirs.sourceDatabases(database).get(0))
                            + " of that source would both become " + example(both, database);
                }
            }
        }
        return null;
    }

    /** The first database of the target that both write to; -1 if there is none. */
    private static int sharedDatabase(Selection mine, Selection theirs) {
        TreeSet<Integer> named = new TreeSet<>();
        for (Selection each : List.of(mine, theirs)) {
            named.addAll(each.databases());
            for (int mapped : each.map().mappedDatabases()) {
                named.addAll(List.of(mapped, each.map().database(mapped)));
            }
        }
        int other = 0; // stands for all that no option names
        while (named.contains(other)) {
            other++;
        }
        named.add(other);
        return named.stream()
                .filter(database -> mine.hasDatabase(database) && theirs.hasDatabase(database))
                .findFirst()
                .orElse(-1);
    }

    /** Beginnings of the selected keys. Each key begins with one of them to which the same prefix mapping applies as to the key. */
    private static List<byte[]> beginnings(Selection selection) {
        List<Glob> patterns = selection.keys().include();
        List<byte[]> beginnings = new ArrayList<>();
        for (Glob pattern : patterns.isEmpty() ? List.of(new Glob("*")) : patterns) {
            byte[] beginning = pattern.beginning();
            beginnings.add(beginning);
            beginnings.addAll(selection.map().longerPrefixes(beginning));
        }
        return beginnings;
    }

    /** Extends a beginning at the source so that it becomes this one at the target; null if no selected key begins so. */
    private static byte @Nullable [] leadingTo(byte[] target, byte[] beginning, Selection selection) {
        int mapped = selection.map().name(beginning).length;
        byte[] source = Arrays.copyOf(beginning, beginning.length + target.length - mapped);
        System.arraycopy(target, mapped, source, beginning.length, target.length - mapped);
        boolean excluded = selection.keys().exclude().stream().anyMatch(pattern -> pattern.coversAllWith(source));
        return !excluded && Arrays.equals(selection.map().name(source), target) ? source : null;
    }

    private static String example(byte[] beginning, int database) {
        return "'" + KeyText.brief(beginning) + "1' (database " + database + ")";
    }
}
