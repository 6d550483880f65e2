package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.file.VerifiedServerData;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.KeyHashSet;
import dev.lockstep.sync.internal.transfer.target.Databases;
import dev.lockstep.sync.internal.transfer.target.KeyHashes;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/**
 * For a load from several servers, determines which of them holds each key at the end of its files. Confined to one thread.
 *
 * <p>If a key migrated from shard A to shard B, A's AOF deletes it and B's creates it. Replaying A after B would lose the key. Likewise,
 * A's {@code FLUSHALL} must not remove B's keys. So the replay of each server skips the keys that another server holds.
 */
final class KeyOwners {

    /** The heap per key. Each key is in its server's set and in {@code allKeys}, and one of the sets may be in the middle of a resize. */
    private static final int BYTES_PER_KEY = 128;

    private final TargetAccess targetAccess;
    private final Map<VerifiedServerData, ServerKeys> byServer = new LinkedHashMap<>();
    private final KeyHashSet allKeys = KeyHashes.newSet();

    KeyOwners(TargetAccess targetAccess) {
        this.targetAccess = targetAccess;
    }

    /** @throws OperatorNeededException if two servers hold the same key */
    void scan(LoadFiles files, TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        List<VerifiedServerData> servers = files.servers();
        long keyCount = servers.stream().mapToLong(VerifiedServerData::keyCount).sum();
        if (keyCount * BYTES_PER_KEY > Runtime.getRuntime().maxMemory()) {
            throw new OperatorNeededException("The files come from several servers and contain " + keyCount
                    + " keys. Checking for duplicate keys requires a heap of "
                    + (((keyCount * BYTES_PER_KEY) >> 20) + 1) + " MB. Increase the Java heap with -Xmx");
        }
        // Read the servers' files in parallel. The resolver queries the target about renamed and module commands.
        Map<VerifiedServerData, ServerKeys> scanned = new ConcurrentHashMap<>();
        files.newRunner(Runtime.getRuntime().maxMemory() - keyCount * BYTES_PER_KEY)
                .run(servers, primaries, targetAccess, progress, (assigned, nodes, sink) -> {
                    CommandResolver resolver = new CommandResolver(nodes.recordsConnection());
                    for (VerifiedServerData server : assigned) {
                        ServerKeys serverKeys = new ServerKeys();
                        serverKeys.visitFiles(server, resolver, sink);
                        scanned.put(server, serverKeys);
                    }
                });
        for (VerifiedServerData server : servers) {
            ServerKeys serverKeys = Objects.requireNonNull(scanned.get(server));
            boolean hasDuplicates = false;
            for (KeyHashSet database : serverKeys.byDatabase.values()) {
                // addAll returns false if a key was already in the set.
                hasDuplicates |= !allKeys.addAll(database);
            }
            if (hasDuplicates) {
                // The sets hold only hashes, so the files are read again to name the duplicate key.
                KeyChangeVisitor search = key -> rejectIfDuplicate(server, serverKeys, key);
                search.visitFiles(server, new CommandResolver(primaries.recordsConnection()), progress);
            }
            byServer.put(server, serverKeys);
        }
    }

    private void rejectIfDuplicate(VerifiedServerData server, ServerKeys serverKeys, DatabaseKey key) {
        byServer.forEach((other, theirs) -> {
            if (serverKeys.contains(key) && theirs.contains(key)) {
                throw new OperatorNeededException(
                        "The " + key + " exists in both " + other.server().name() + " and "
                                + server.server().name()
                                + ". Specify the files of only one node per shard, or leave the key out with"
                                + " --exclude");
            }
        });
    }

    /** The keys that another server than this one holds. */
    Predicate<DatabaseKey> heldByOthers(VerifiedServerData server) {
        ServerKeys serverKeys = Objects.requireNonNull(byServer.get(server));
        return key -> !serverKeys.contains(key) && allKeys.contains(key.database(), key.name());
    }

    private final class ServerKeys implements KeyChangeVisitor {
        private final Map<Integer, KeyHashSet> byDatabase = new HashMap<>();

        @Override
        public void onWrite(DatabaseKey key) {
            if (!key.isMetadataKey() && targetAccess.selection().selectsSourceKey(key)) {
                byDatabase
                        .computeIfAbsent(key.database(), _ -> KeyHashes.newSet())
                        .add(key.database(), key.name());
            }
        }

        @Override
        public void onDelete(DatabaseKey key) {
            KeyHashSet keys = byDatabase.get(key.database());
            if (keys != null) {
                keys.remove(key.database(), key.name());
            }
        }

        @Override
        public void onFlush(Databases databases) {
            byDatabase.keySet().removeIf(databases::contains);
        }

        boolean contains(DatabaseKey key) {
            KeyHashSet keys = byDatabase.get(key.database());
            return keys != null && keys.contains(key.database(), key.name());
        }
    }
}
