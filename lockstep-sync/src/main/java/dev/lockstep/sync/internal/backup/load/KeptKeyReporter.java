package dev.lockstep.sync.internal.backup.load;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.sync.KeptKey;
import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.topology.internal.Plural;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** For {@code --existing keep}: reports by type the keys that are not loaded because the target has them. Confined to one thread. */
final class KeptKeyReporter implements TargetKeyScan.PageHandler {

    private static final int NAMES_PER_TYPE = 5;

    /** The order of the report: the types most often used as queues come first. Unlisted types, such as those of modules, precede these. */
    private static final List<String> TYPE_ORDER =
            List.of("list", "stream", "zset", "set", "hash", "counter", "string");

    private static final class Group {
        final List<String> names = new ArrayList<>();
        long count;
    }

    private final LoadListener listener;
    private final Map<String, Group> byType = new TreeMap<>(
            Comparator.<String>comparingInt(TYPE_ORDER::indexOf).thenComparing(Comparator.naturalOrder()));

    KeptKeyReporter(LoadListener listener) {
        this.listener = listener;
    }

    @Override
    public void onPage(TargetNode primary, int database, List<byte[]> keys)
            throws RetryLaterException, InterruptedException {
        if (keys.isEmpty()) {
            return;
        }
        // Neither command counts as a use of the key for eviction.
        List<RespCommand> queries = new ArrayList<>();
        for (byte[] key : keys) {
            queries.add(RespCommand.of(ascii("TYPE"), key));
            queries.add(RespCommand.of(ascii("OBJECT"), ascii("ENCODING"), key));
        }
        List<Reply> replies = primary.connection().callAll(queries);
        for (int i = 0; i < keys.size(); i++) {
            String type = typeOf(replies.get(2 * i), replies.get(2 * i + 1));
            Group group = byType.computeIfAbsent(type, _ -> new Group());
            if (group.count++ < NAMES_PER_TYPE) {
                group.names.add("'" + KeyText.abbreviate(keys.get(i)) + "'"
                        + (database == 0 ? "" : " (database " + database + ")"));
            }
            listener.kept(new KeptKey(database, KeyText.of(keys.get(i)), type));
        }
    }

    private static String typeOf(Reply type, Reply encoding) {
        String name = type instanceof Reply.Status ? type.string() : null;
        if (name == null || name.equals("none")) {
            return "unknown";
        }
        return "int".equals(encoding.string()) ? "counter" : name;
    }

    /** Returns the report, or empty if no key was kept. {@code loaded} is false after a dry run. */
    Optional<String> summary(boolean loaded) {
        long total = byType.values().stream().mapToLong(group -> group.count).sum();
        if (total == 0) {
            return Optional.empty();
        }
        StringBuilder text = new StringBuilder(String.format(
                Locale.ROOT,
                "%s in the files %s loaded, because --existing keep preserves keys that are already on the target:",
                Plural.of(total, "key"),
                loaded ? (total == 1 ? "was not" : "were not") : "would not be"));
        byType.forEach((type, group) -> {
            text.append("\n  ").append(type).append(": ").append(String.join(", ", group.names));
            if (group.count > NAMES_PER_TYPE) {
                text.append(String.format(Locale.ROOT, " and %,d more", group.count - NAMES_PER_TYPE));
            }
        });
        if (byType.values().stream().anyMatch(group -> group.count > NAMES_PER_TYPE)) {
            text.append("\nUse --kept-keys FILE to list them all.");
        }
        if (!byType.keySet().equals(Set.of("string"))) {
            text.append("\nValues are not merged: a queue or counter that was recreated on the target does not get its"
                    + " earlier content back."
                    + " See \"Queues and counters\" in docs/reference/backup.md");
        }
        return Optional.of(text.toString());
    }
}
