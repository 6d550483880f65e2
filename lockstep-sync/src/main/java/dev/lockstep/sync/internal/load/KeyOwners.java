package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.file.SoundData;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.KeyHashes;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/**
 * Knows which of several servers holds each key at the end of its files. Confined to one thread.
 *
 * <p>A key that has moved from one shard to another is in the files of both, and the first deletes it. Nor may one server's
 * {@code FLUSHALL} remove the keys of another. So each server's commands spare the keys that another holds.
 */
final class KeyOwners {

    /** Each key is in two sets, one of which may be growing. */
    private static final int BYTES_PER_KEY = 128;

    private final CopyContext context;
    private final Map<SoundData, ServerKeys> byServer = new LinkedHashMap<>();
    private final KeyHashes all;

    KeyOwners(CopyContext context) {
        this.context = context;
        this.all = context.newKeySet();
    }

    /** @throws OperatorNeededException if two servers hold the same key */
    void read(LoadFiles files, TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        List<SoundData> servers = files.servers();
        long keys = servers.stream().mapToLong(SoundData::keys).sum();
        if (keys * BYTES_PER_KEY > Runtime.getRuntime().maxMemory()) {
            throw new OperatorNeededException(
                    "The files of several servers have " + keys + " keys, and the search for a"
                            + " key that two of them hold needs a heap of " + (((keys * BYTES_PER_KEY) >> 20) + 1)
                            + " MB. Give Java that much with -Xmx");
        }
        Map<SoundData, ServerKeys> read = new ConcurrentHashMap<>();
        files.sides(Runtime.getRuntime().maxMemory() - keys * BYTES_PER_KEY)
                .run(servers, primaries, context, progress, (taken, nodes, sink) -> {
                    CommandNames names = new CommandNames(nodes.records());
                    for (SoundData server : taken) {
                        ServerKeys own = new ServerKeys();
                        own.read(server, names, sink);
                        read.put(server, own);
                    }
                });
        for (SoundData server : servers) {
            ServerKeys own = Objects.requireNonNull(read.get(server));
            boolean repeats = false;
            for (KeyHashes database : own.byDatabase.values()) {
                repeats |= !all.addAll(database);
            }
            if (repeats) {
                KeyChanges search = key -> refuseIfRepeated(server, own, key);
                search.read(server, new CommandNames(primaries.records()), progress);
            }
            byServer.put(server, own);
        }
    }

    private void refuseIfRepeated(SoundData server, ServerKeys own, DatabaseKey key) {
        byServer.forEach((other, theirs) -> {
            if (own.has(key) && theirs.has(key)) {
                throw new OperatorNeededException("The " + key + " is in "
                        + other.server().name() + " and in "
                        + server.server().name() + "; expected each key in one server's files. Name only one node of"
                        + " each shard, or leave the key out with --exclude");
            }
        });
    }

    /** The keys that another server than this one holds. */
    Predicate<DatabaseKey> othersThan(SoundData server) {
        ServerKeys own = Objects.requireNonNull(byServer.get(server));
        return key -> !own.has(key) && all.contains(key.database(), key.name());
    }

    /** The selected keys of one server. */
    private final class ServerKeys implements KeyChanges {
        private final Map<Integer, KeyHashes> byDatabase = new HashMap<>();

        @Override
        public void written(DatabaseKey key) {
            if (!key.isOwn() && context.selection().takesAtSource(key)) {
                byDatabase
                        .computeIfAbsent(key.database(), none -> context.newKeySet())
                        .add(key.database(), key.name());
            }
        }

        @Override
        public void deleted(DatabaseKey key) {
            KeyHashes keys = byDatabase.get(key.database());
            if (keys != null) {
                keys.remove(key.database(), key.name());
            }
        }

        @Override
        public void flushed(int database) {
            byDatabase.keySet().removeIf(number -> database < 0 || number == database);
        }

        boolean has(DatabaseKey key) {
            KeyHashes keys = byDatabase.get(key.database());
            return keys != null && keys.contains(key.database(), key.name());
        }
    }
}
