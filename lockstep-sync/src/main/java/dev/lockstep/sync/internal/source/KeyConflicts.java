package dev.lockstep.sync.internal.source;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.KeyText;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ScanPage;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.Keyspace;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Finds the keys of a source's primary that a mapping would turn into one. It only reads. */
public final class KeyConflicts {

    private static final int MOST_NAMED = 10;

    private KeyConflicts() {}

    /** The first few conflicts, as text for the user; null if there is none. Scans the keys, unless none can conflict. */
    public static @Nullable String find(ServerConnection node, Selection selection)
            throws RetryLaterException, InterruptedException {
        if (selection.map().isNone()) {
            return null;
        }
        List<Integer> unscanned = new ArrayList<>(node.keyspace().stream()
                .sorted(Comparator.comparingLong(Keyspace::keys)) // so the largest of merged databases needs no scan
                .map(Keyspace::database)
                .filter(selection::hasSourceDatabase)
                .toList());
        Set<String> found = new LinkedHashSet<>();
        while (!unscanned.isEmpty()) {
            int database = unscanned.remove(0);
            List<Integer> merged = selection.mergedWith(database).stream()
                    .filter(unscanned::contains)
                    .toList();
            if (!merged.isEmpty() || selection.map().mayConflict()) {
                scan(node, database, merged, selection, found);
            }
        }
        return found.isEmpty()
                ? null
                : String.join("; ", found.stream().limit(MOST_NAMED).toList())
                        + (found.size() > MOST_NAMED ? "; and more" : "");
    }

    private static void scan(
            ServerConnection node, int database, List<Integer> merged, Selection selection, Set<String> found)
            throws RetryLaterException, InterruptedException {
        String cursor = ScanPage.START;
        do {
            ScanPage page = node.scanAll(database, cursor);
            cursor = page.cursor();
            List<byte[]> keys = page.keys().stream()
                    .filter(key -> selection.takesAtSource(DatabaseKey.of(database, key)))
                    .toList();
            keys.stream()
                    .map(selection.map()::conflict)
                    .filter(Objects::nonNull)
                    .forEach(found::add);
            for (int other : merged) {
                for (byte[] key : existing(node, database, existing(node, other, keys))) {
                    found.add(inBoth(key, database, other));
                }
            }
        } while (!cursor.equals(ScanPage.START) && found.size() <= MOST_NAMED);
    }

    /** Those of these keys that exist in a database. */
    public static List<byte[]> existing(ServerConnection node, int database, List<byte[]> keys)
            throws RetryLaterException, InterruptedException {
        List<byte[]> existing = new ArrayList<>();
        if (!keys.isEmpty()) {
            // A server of a cluster answers with a redirection if it has given the key's slot away.
            List<Reply> replies = node.askIn(
                    database,
                    keys.stream()
                            .map(key -> CommandWords.of(ascii("EXISTS"), key))
                            .toList(),
                    error -> error.code().isRedirect());
            for (int i = 0; i < keys.size(); i++) {
                if (replies.get(i).number(0) > 0) {
                    existing.add(keys.get(i));
                }
            }
        }
        return existing;
    }

    public static String inBoth(byte[] key, int one, int other) {
        return "the key '" + KeyText.brief(key) + "' is in the databases " + Math.min(one, other) + " and "
                + Math.max(one, other) + ", which become one";
    }
}
