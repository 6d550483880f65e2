package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.command.CommandExpiry;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.UnitSource;
import dev.lockstep.format.internal.file.ServerFiles;
import dev.lockstep.format.internal.file.VerifiedFile;
import dev.lockstep.format.internal.file.VerifiedServerData;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.rdb.RdbSplitter;
import java.io.IOException;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;

/** The names of some keys that surely exist at one moment of a backup. If a later snapshot lacks them, it has another server's data. */
final class KeySample {

    private static final int MAX_KEYS = 1_000;
    /** Keys with longer names are not sampled, so that a sample needs little heap. */
    private static final int MAX_NAME_BYTES = 16 << 10;

    /** After these commands their key surely exists. Any other write may have removed it, and so takes it out of the sample. */
    private static final Set<String> CREATING_COMMANDS = Set.of(
            "SET", "MSET", "INCR", "INCRBY", "HSET", "HMSET", "HINCRBY", "SADD", "ZADD", "LPUSH", "RPUSH", "XADD");

    private final Set<DatabaseKey> keys = new HashSet<>();
    private final long livesUntilMillis;

    private KeySample(Instant livesUntil) {
        this.livesUntilMillis = livesUntil.toEpochMilli();
    }

    /** Samples the keys of a segment's last moment, by replaying its runs. Keys that expire by {@code livesUntil} are left out. */
    static KeySample of(Timeline.Segment segment, Instant livesUntil) throws IOException, InterruptedException {
        KeySample sample = new KeySample(livesUntil);
        for (int shard = 0; shard < segment.runs().size(); shard++) {
            BackupRun run = segment.runs().get(shard);
            try (VerifiedServerData data = read(run, segment.last().offsetOf(shard))) {
                for (VerifiedFile file : data.files()) {
                    sample.addSnapshot(file);
                    sample.applyCommands(file);
                }
            }
        }
        return sample;
    }

    private static VerifiedServerData read(BackupRun run, long offset) throws IOException, InterruptedException {
        VerifiedServerData data =
                new VerifiedServerData(new ServerFiles(run.folder(), run.filesUpTo(offset, (_, _) -> {}), null));
        try {
            data.verify(_ -> {});
            return data;
        } catch (InterruptedException | RuntimeException e) {
            data.close();
            throw e;
        }
    }

    /** A snapshot is in the order of a hash table, so its first keys are as good as any. */
    private void addSnapshot(VerifiedFile file) throws IOException, InterruptedException {
        if (!file.hasSnapshot()) {
            return;
        }
        RdbSplitter snapshot = new RdbSplitter(file.snapshot());
        while (keys.size() < MAX_KEYS && advanceToKey(snapshot)) {
            update(currentKey(snapshot), snapshot.expireAtMillis() < 0 || snapshot.expireAtMillis() > livesUntilMillis);
        }
    }

    /** Returns false at the end of the snapshot. */
    private static boolean advanceToKey(RdbSplitter snapshot) throws IOException, InterruptedException {
        RdbSplitter.Item item = snapshot.next();
        while (item != RdbSplitter.Item.KEY && item != RdbSplitter.Item.END) {
            item = snapshot.next();
        }
        return item == RdbSplitter.Item.KEY;
    }

    private static DatabaseKey currentKey(RdbSplitter snapshot) {
        return new DatabaseKey(snapshot.db(), snapshot.key().view());
    }

    private void applyCommands(VerifiedFile file) throws IOException, InterruptedException {
        UnitSource stream = file.commands();
        for (ReplicationUnit unit = stream.next(0); unit != null; unit = stream.next(0)) {
            for (int i = 0; i < unit.commandCount(); i++) {
                apply(unit.database(i), unit.command(i));
            }
        }
        file.file().freeCursors();
    }

    private void apply(int database, RespCommand args) {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (command == ReplicatedCommand.FLUSHALL || command == ReplicatedCommand.SWAPDB) {
            keys.clear();
        } else if (command == ReplicatedCommand.FLUSHDB) {
            keys.removeIf(key -> key.database() == database);
        } else if (command != null) {
            OptionalLong expiry = CommandExpiry.expireAtMillis(command, args);
            boolean survives = expiry.isPresent()
                    ? expiry.getAsLong() > livesUntilMillis
                    : CREATING_COMMANDS.contains(args.name());
            for (int index : command.keyPositions().indexesOrEmpty(args)) {
                update(new DatabaseKey(database, args.view(index)), survives);
            }
        }
    }

    private void update(DatabaseKey key, boolean survives) {
        if (!survives) {
            keys.remove(key);
        } else if (keys.size() < MAX_KEYS && key.name().remaining() <= MAX_NAME_BYTES && !key.isMetadataKey()) {
            keys.add(DatabaseKey.of(key.database(), key.bytes()));
        }
    }

    int size() {
        return keys.size();
    }

    /** Whether the snapshots of these runs together have at least this many of the sampled keys. */
    boolean isFoundIn(List<BackupRun> runs, int minKeys) throws IOException, InterruptedException {
        int found = 0;
        for (BackupRun run : runs) {
            try (VerifiedServerData data = read(run, run.startOffset())) {
                for (VerifiedFile file : data.files()) {
                    RdbSplitter snapshot = new RdbSplitter(file.snapshot());
                    while (advanceToKey(snapshot)) {
                        if (keys.contains(currentKey(snapshot)) && ++found >= minKeys) {
                            return true;
                        }
                    }
                }
            }
        }
        return false;
    }
}
