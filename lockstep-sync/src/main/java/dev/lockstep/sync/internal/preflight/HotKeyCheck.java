package dev.lockstep.sync.internal.preflight;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.server.ChangeFeed;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.source.ChangeDetection;
import dev.lockstep.sync.internal.source.DumpCost;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Keyspace;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Finds the keys that are too large for how often they change, for a copy key by key. It listens to the source's changes for a moment, and
 * asks for sizes. It dumps nothing, since that is what holds the source up.
 */
final class HotKeyCheck {

    private static final long LISTENING_MILLIS = 1_000;
    private static final int MOST_NAMED = 10;

    private record Hot(DatabaseKey key, long bytes, int changes) {}

    /** Counts the changes of the names that were reported last, so a key that changes often stays. */
    private static final class Changes implements ChangeFeed.Listener {
        private static final int MOST_NAMES = 10_000;

        private final Map<ByteBuffer, Integer> byName = new LinkedHashMap<>(16, 0.75f, true);

        @Override
        public synchronized void key(byte[] key) {
            byName.merge(ByteBuffer.wrap(key), 1, Integer::sum);
            if (byName.size() > MOST_NAMES) {
                byName.remove(byName.keySet().iterator().next());
            }
        }

        synchronized Map<ByteBuffer, Integer> repeated() {
            Map<ByteBuffer, Integer> repeated = new HashMap<>(byName);
            repeated.values().removeIf(count -> count < 2);
            return repeated;
        }

        @Override
        public void flushed() {}

        @Override
        public void broken(String why) {}
    }

    private HotKeyCheck() {}

    /** @param selection as the source names the keys */
    static List<Finding> run(
            ServerAccess source, List<NodeAddress> primaries, ChangeDetection detection, Selection selection)
            throws RetryLaterException, InterruptedException {
        if (detection.kind() == ChangeDetection.Kind.NONE) {
            return List.of(unchecked("nothing tells which keys change"));
        }
        List<Hot> found = new ArrayList<>();
        try {
            for (Map.Entry<NodeAddress, Changes> each :
                    listen(source, primaries, detection.kind()).entrySet()) {
                try (ServerConnection probe = source.probe(each.getKey())) {
                    found.addAll(measure(probe, each.getValue().repeated(), selection));
                }
            }
        } catch (OperatorNeededException e) {
            return List.of(unchecked(String.valueOf(e.getMessage())));
        }
        return found.stream()
                .sorted(Comparator.comparingLong(Hot::bytes).reversed())
                .limit(MOST_NAMED)
                .map(HotKeyCheck::warning)
                .toList();
    }

    private static Map<NodeAddress, Changes> listen(
            ServerAccess source, List<NodeAddress> primaries, ChangeDetection.Kind kind)
            throws RetryLaterException, InterruptedException {
        Map<NodeAddress, Changes> changes = new HashMap<>();
        List<ChangeFeed> feeds = new ArrayList<>();
        try {
            for (NodeAddress node : primaries) {
                feeds.add(kind.open(source, node, changes.computeIfAbsent(node, first -> new Changes())));
            }
            Thread.sleep(LISTENING_MILLIS);
        } finally {
            feeds.forEach(ChangeFeed::close);
        }
        return changes;
    }

    private static List<Hot> measure(ServerConnection node, Map<ByteBuffer, Integer> changes, Selection selection)
            throws RetryLaterException, InterruptedException {
        List<Hot> found = new ArrayList<>();
        for (Keyspace keyspace : node.keyspace()) { // tracking does not name a key's database
            List<DatabaseKey> keys = changes.keySet().stream()
                    .map(name -> new DatabaseKey(keyspace.database(), name))
                    .filter(selection::copies)
                    .toList();
            List<Reply> sizes = node.askIn(
                    keyspace.database(),
                    keys.stream()
                            .map(key -> CommandWords.of(ascii("MEMORY"), ascii("USAGE"), key.bytes()))
                            .toList(),
                    Reply.Failure::isSlotMove);
            for (int i = 0; i < keys.size(); i++) {
                Hot key = new Hot(
                        keys.get(i),
                        sizes.get(i).number(0),
                        changes.getOrDefault(keys.get(i).name(), 0));
                if (isTooLarge(key.bytes(), key.changes())) {
                    found.add(key);
                }
            }
        }
        return found;
    }

    /** Whether a key of this size, which has changed so often while the check listened, would change again within a notable rest. */
    static boolean isTooLarge(long bytes, int changes) {
        long rest = DumpCost.restNanos(DumpCost.estimatedNanos(bytes));
        return rest >= DumpCost.NOTABLE_REST_NANOS && rest * changes >= TimeUnit.MILLISECONDS.toNanos(LISTENING_MILLIS);
    }

    private static Finding warning(Hot hot) {
        long work = DumpCost.estimatedNanos(hot.bytes());
        return new Finding(
                Weight.WARNING,
                String.format(
                        Locale.ROOT,
                        "The %s is too large for how often it changes: it takes %,d MiB, and changed %,d times while sync listened."
                                + " Each read of it will hold the source up for roughly %,d ms, and the target will lag by roughly"
                                + " %,.1f s for it",
                        hot.key(),
                        hot.bytes() >> 20,
                        hot.changes(),
                        TimeUnit.NANOSECONDS.toMillis(work),
                        DumpCost.restNanos(work) / 1e9),
                DumpCost.ADVICE);
    }

    private static Finding unchecked(String why) {
        return Finding.unchecked(
                "sync could not look for large keys that change often: " + why, "The copy names such keys in its log");
    }
}
