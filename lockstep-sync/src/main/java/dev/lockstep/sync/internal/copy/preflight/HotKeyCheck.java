package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.transfer.server.ChangeFeed;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.source.ChangeDetection;
import dev.lockstep.sync.internal.transfer.source.DumpCost;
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
 * Finds the keys that are too large for how often they change. A key-by-key copy DUMPs a key after each change, which blocks the source, so
 * large keys get a cooldown between reads. The check listens to the source's changes briefly and queries sizes; it dumps nothing.
 */
final class HotKeyCheck {

    private static final long LISTENING_MILLIS = 1_000;
    private static final int MAX_REPORTED_KEYS = 10;

    private record HotKey(DatabaseKey key, long bytes, int changes) {}

    /** Counts changes per key in an LRU map, so a key that changes often stays in it. */
    private static final class ChangeCounter implements ChangeFeed.Listener {
        private static final int MAX_TRACKED_KEYS = 10_000;

        private final Map<ByteBuffer, Integer> byName = new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);

        @Override
        public synchronized void onKeyChanged(byte[] key) {
            byName.merge(ByteBuffer.wrap(key), 1, Integer::sum);
            if (byName.size() > MAX_TRACKED_KEYS) {
                byName.remove(byName.keySet().iterator().next());
            }
        }

        synchronized Map<ByteBuffer, Integer> repeated() {
            Map<ByteBuffer, Integer> repeated = new HashMap<>(byName);
            repeated.values().removeIf(count -> count < 2);
            return repeated;
        }

        @Override
        public void onFlush() {}

        @Override
        public void onDisconnected(String reason) {}
    }

    private HotKeyCheck() {}

    /** @param selection the selected keys, under their source names */
    static List<Finding> run(
            ServerAccess source, List<NodeAddress> primaries, ChangeDetection detection, KeySelection selection)
            throws RetryLaterException, InterruptedException {
        if (detection.kind() == ChangeDetection.Kind.NONE) {
            return List.of(unchecked("the source provides neither CLIENT TRACKING nor keyspace notifications"));
        }
        List<HotKey> hotKeys = new ArrayList<>();
        try {
            for (Map.Entry<NodeAddress, ChangeCounter> each :
                    listen(source, primaries, detection.kind()).entrySet()) {
                try (ServerConnection probe = source.probe(each.getKey())) {
                    hotKeys.addAll(measure(probe, each.getValue().repeated(), selection));
                }
            }
        } catch (OperatorNeededException e) {
            return List.of(unchecked(String.valueOf(e.getMessage())));
        }
        return hotKeys.stream()
                .sorted(Comparator.comparingLong(HotKey::bytes).reversed())
                .limit(MAX_REPORTED_KEYS)
                .map(HotKeyCheck::warning)
                .toList();
    }

    private static Map<NodeAddress, ChangeCounter> listen(
            ServerAccess source, List<NodeAddress> primaries, ChangeDetection.Kind kind)
            throws RetryLaterException, InterruptedException {
        Map<NodeAddress, ChangeCounter> changes = new HashMap<>();
        List<ChangeFeed> feeds = new ArrayList<>();
        try {
            for (NodeAddress node : primaries) {
                feeds.add(kind.open(source, node, changes.computeIfAbsent(node, _ -> new ChangeCounter())));
            }
            Thread.sleep(LISTENING_MILLIS);
        } finally {
            feeds.forEach(ChangeFeed::close);
        }
        return changes;
    }

    private static List<HotKey> measure(ServerConnection node, Map<ByteBuffer, Integer> changes, KeySelection selection)
            throws RetryLaterException, InterruptedException {
        List<HotKey> hotKeys = new ArrayList<>();
        for (Keyspace keyspace : node.keyspace()) { // tracking does not name a key's database
            List<DatabaseKey> keys = changes.keySet().stream()
                    .map(name -> new DatabaseKey(keyspace.database(), name))
                    .filter(selection::selectsUserKey)
                    .toList();
            List<Reply> sizes = node.callInDatabase(
                    keyspace.database(),
                    keys.stream()
                            .map(key -> RespCommand.memoryUsage(key.bytes()))
                            .toList(),
                    Reply.Failure::isSlotMove);
            for (int i = 0; i < keys.size(); i++) {
                long bytes = sizes.get(i).number(0);
                int count = changes.getOrDefault(keys.get(i).name(), 0);
                if (isTooLarge(bytes, count)) {
                    hotKeys.add(new HotKey(keys.get(i), bytes, count));
                }
            }
        }
        return hotKeys;
    }

    /** Whether a key of this size gets a significant cooldown, and would change again within it at the observed rate. */
    static boolean isTooLarge(long bytes, int changes) {
        long cooldownNanos = DumpCost.cooldownNanos(DumpCost.estimatedNanos(bytes));
        return cooldownNanos >= DumpCost.REPORTED_COOLDOWN_NANOS
                && cooldownNanos * changes >= TimeUnit.MILLISECONDS.toNanos(LISTENING_MILLIS);
    }

    private static Finding warning(HotKey hot) {
        long dumpNanos = DumpCost.estimatedNanos(hot.bytes());
        return new Finding(
                Weight.WARNING,
                String.format(
                        Locale.ROOT,
                        "The %s is large and changes often (size: %,d MiB, changes per second: %,d)."
                                + " Each time sync reads the key, it will block the source for roughly %,d ms and"
                                + " add roughly %,.1f s of lag to the target",
                        hot.key(),
                        hot.bytes() >> 20,
                        hot.changes(),
                        TimeUnit.NANOSECONDS.toMillis(dumpNanos),
                        DumpCost.cooldownNanos(dumpNanos) / 1e9),
                DumpCost.ADVICE);
    }

    private static Finding unchecked(String reason) {
        return Finding.unchecked(
                "Cannot check for large keys that change often: " + reason,
                "Sync will log a warning if it finds any while copying");
    }
}
