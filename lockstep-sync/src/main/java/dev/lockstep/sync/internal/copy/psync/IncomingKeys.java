package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.CommandStream;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.KeyHashSet;
import dev.lockstep.sync.internal.transfer.apply.SnapshotInspector;
import dev.lockstep.sync.internal.transfer.source.PrimaryTimeline;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.spool.SnapshotFile;
import dev.lockstep.sync.internal.transfer.target.KeyHashes;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.FileText;
import dev.lockstep.topology.internal.KeySlot;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Tells a shard's copy which of its deleted keys MIGRATE has only moved to another shard, the importer. It reads ahead in the importer's
 * spool, which still has them, since the importer's copy waits for this one. Confined to one thread.
 */
final class IncomingKeys {

    /**
     * Where a shard's spool begins to hold what the target may lack.
     *
     * @param snapshot the snapshot before that offset if the shard is new, so that keys may have arrived before it; otherwise null
     */
    record Start(
            Generation generation,
            long offset,
            int database,
            @Nullable SnapshotFile snapshot) {}

    private final Start start;
    private final PrimaryTimeline timeline;
    private final IntPredicate isWanted;

    private final CommandStream stream;
    private final int maxKeys = KeyHashSet.maxKeysForHeap(Runtime.getRuntime().maxMemory());

    /* Both shards replicate the moved keys in the same order, so few keys wait here for their deletion. But after a restart the stream
     * may begin with many whose deletion has passed. So the older half is dropped when the newer one is full. */
    private KeyHashSet older;
    private KeyHashSet newer;

    private long offset;
    private boolean hasReadSnapshot;

    /**
     * @param timeline of the importer's primary
     * @param isWanted tests a slot
     */
    IncomingKeys(Start start, PrimaryTimeline timeline, IntPredicate isWanted) {
        this.start = start;
        this.timeline = timeline;
        this.isWanted = isWanted;
        this.older = KeyHashes.newSet();
        this.newer = KeyHashes.newSet();
        this.offset = start.offset;
        this.stream = start.generation.commandsFrom(offset, start.database);
    }

    /** Whether this reader is obsolete: the importer's copy now resumes after all that was read here, or follows another stream. */
    @SuppressWarnings("ReferenceEquality")
    boolean isOvertakenBy(Start latest) {
        return latest != start && (latest.generation != start.generation || latest.offset >= offset);
    }

    /**
     * Reads on until it finds the key, or the spool ends. Returns whether it has found the key.
     *
     * @param beforeNanos it also stops once it {@link #hasReadPast} this time; null for no limit
     */
    boolean readUntil(DatabaseKey key, @Nullable Long beforeNanos) throws RetryLaterException, InterruptedException {
        try {
            if (start.snapshot != null && !hasReadSnapshot) {
                new SnapshotInspector(start.snapshot).forEach(this::add);
                hasReadSnapshot = true;
            }
            while (!contains(key)) {
                ReplicationUnit unit = beforeNanos != null && hasReadPast(beforeNanos) ? null : stream.next(0);
                if (unit == null) {
                    return false;
                }
                offset = unit.endOffset();
                for (int i = 0; i < unit.commandCount(); i++) {
                    if (ReplicatedCommand.of(unit.command(i)) == ReplicatedCommand.RESTORE_ASKING) {
                        add(unit.database(i), ByteBuffer.wrap(unit.command(i).bytes(1)));
                    }
                }
            }
            return true;
        } catch (IOException e) {
            throw new RetryLaterException(Message.of("sync.slots.import-spool-changed", FileText.describeFailure(e)));
        }
    }

    private boolean contains(DatabaseKey key) {
        return newer.contains(key.database(), key.name()) || older.contains(key.database(), key.name());
    }

    private void add(int database, ByteBuffer name) {
        if (isWanted.test(KeySlot.of(name))) {
            if (newer.size() >= maxKeys) {
                older = newer;
                newer = KeyHashes.newSet();
            }
            newer.add(database, name);
        }
    }

    /** Forgets a key whose deletion has been matched. */
    void remove(DatabaseKey key) {
        newer.remove(key.database(), key.name());
        older.remove(key.database(), key.name());
    }

    /** Whether all keys have been read that the importer had received by this time. */
    boolean hasReadPast(long nanos) {
        Long readUntilNanos = timeline.completeBeforeNanos(start.generation, offset);
        return readUntilNanos != null && readUntilNanos - nanos > 0;
    }
}
