package dev.lockstep.sync.internal.transfer.source;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.Scan;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.topology.internal.Keyspace;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Finds keys of a source primary that would collide in the target under the user's mapping. It only reads. Two databases that are merged
 * into one may have the same key, and a key whose prefix is renamed may get the name of another.
 */
public final class KeyConflicts {

    private static final int MAX_REPORTED = 10;

    private KeyConflicts() {}

    /** The first few conflicts, as text for the user; null if there is none. Scans the keys, unless none can conflict. */
    public static @Nullable String find(ServerConnection node, KeySelection selection)
            throws RetryLaterException, InterruptedException {
        if (selection.mapping().isIdentity()) {
            return null;
        }
        // Each database is scanned, and its keys are looked up in the larger ones that it is merged with. The largest
        // therefore needs no scan, unless prefixes can conflict.
        List<Integer> unscanned = new ArrayList<>(node.keyspace().stream()
                .sorted(Comparator.comparingLong(Keyspace::keys))
                .map(Keyspace::database)
                .filter(selection::hasSourceDatabase)
                .toList());
        Set<String> conflicts = new LinkedHashSet<>();
        while (!unscanned.isEmpty()) {
            int database = unscanned.removeFirst();
            List<Integer> merged = selection.mergedWith(database).stream()
                    .filter(unscanned::contains)
                    .toList();
            if (!merged.isEmpty() || selection.mapping().mayConflict()) {
                scan(node, database, merged, selection, conflicts);
            }
        }
        return conflicts.isEmpty()
                ? null
                : String.join("; ", conflicts.stream().limit(MAX_REPORTED).toList())
                        + (conflicts.size() > MAX_REPORTED ? "; and more" : "");
    }

    private static void scan(
            ServerConnection node, int database, List<Integer> merged, KeySelection selection, Set<String> conflicts)
            throws RetryLaterException, InterruptedException {
        Scan scan = new Scan(database);
        do {
            List<byte[]> page = scan.nextLarge(node);
            List<byte[]> keys = page.stream()
                    .filter(key -> selection.selectsSourceKey(DatabaseKey.of(database, key)))
                    .toList();
            keys.stream()
                    .map(selection.mapping()::findConflict)
                    .filter(Objects::nonNull)
                    .forEach(conflicts::add);
            for (int other : merged) {
                List<byte[]> alsoInOther = existingKeys(node, other, keys);
                for (byte[] key : existingKeys(node, database, alsoInOther)) { // a key may have been moved meanwhile
                    conflicts.add(describeCollision(key, database, other));
                }
            }
        } while (!scan.isDone() && conflicts.size() <= MAX_REPORTED);
    }

    /** Those of these keys that exist in a database. */
    public static List<byte[]> existingKeys(ServerConnection node, int database, List<byte[]> keys)
            throws RetryLaterException, InterruptedException {
        List<RespCommand> queries =
                keys.stream().map(key -> RespCommand.of(ascii("EXISTS"), key)).toList();
        List<byte[]> existing = new ArrayList<>();
        if (!keys.isEmpty()) {
            // A server of a cluster answers with a redirection if it has given the key's slot away.
            List<Reply> replies =
                    node.callInDatabase(database, queries, error -> error.code().isRedirect());
            for (int i = 0; i < keys.size(); i++) {
                if (replies.get(i).number(0) > 0) {
                    existing.add(keys.get(i));
                }
            }
        }
        return existing;
    }

    public static String describeCollision(byte[] key, int one, int other) {
        return "the key '" + KeyText.abbreviate(key) + "' exists in both databases " + Math.min(one, other) + " and "
                + Math.max(one, other) + ", which are mapped to the same target database";
    }
}
