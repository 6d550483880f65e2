package dev.lockstep.sync.internal.transfer.spool;

import dev.lockstep.format.internal.command.CommandStream;
import dev.lockstep.format.internal.command.StreamBytes;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.internal.FileText;
import dev.lockstep.topology.internal.OwnerOnly;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One generation of a spool, in a folder of its own: a snapshot, the stream that follows it, and a record that describes both. Each full
 * resynchronization starts a new one. It has no snapshot if the target already had the data before its start. A position is a replication
 * ID with an offset. Thread-safe; only the replication connection appends.
 */
public final class Generation {

    private static final Logger LOG = LoggerFactory.getLogger(Generation.class);
    private static final String SNAPSHOT = "snapshot.rdb";

    /** A source is quiet if it writes less than this between two calls of {@link #release}. */
    private static final int QUIET_BYTES = 16 << 10;

    private final Path folder;
    private final StreamLog stream;
    private final @Nullable SnapshotFile snapshot;
    private final Spool.Shared shared;

    /** The metadata on disk. */
    private volatile SpoolRecord record;

    private final ArrivalTimes arrivals = new ArrivalTimes();
    /** The highest offset that any slot of the target is known to have applied; -1 if unknown. */
    private volatile long appliedOffset = -1;

    /** The offset of the last {@link #release}. */
    private volatile long releasedOffset;

    private boolean discarded;

    private Generation(
            Path folder, SpoolRecord record, @Nullable SnapshotFile snapshot, StreamLog stream, Spool.Shared shared) {
        this.folder = folder;
        this.record = record;
        this.snapshot = snapshot;
        this.stream = stream;
        this.shared = shared;
    }

    /** Creates a generation at a position, with or without a snapshot. */
    static Generation create(Path folder, StreamStart origin, boolean withSnapshot, Spool.Shared shared)
            throws IOException {
        OwnerOnly.createDirectories(folder);
        StreamLog stream = StreamLog.create(folder, origin.offset(), shared.segmentBytes(), shared.space());
        SnapshotFile snapshot = withSnapshot ? SnapshotFile.create(folder.resolve(SNAPSHOT), shared.space()) : null;
        SpoolRecord record = SpoolRecord.initial(origin, withSnapshot ? SpoolRecord.ARRIVING : SpoolRecord.NONE);
        record.write(folder);
        return new Generation(folder, record, snapshot, stream, shared);
    }

    /** Opens the undamaged part of the generation in this folder. */
    static Generation reopen(Path folder, Spool.Shared shared) throws IOException {
        SpoolRecord record = SpoolRecord.read(folder);
        if (record.isSnapshotArriving()) {
            throw new IOException("the snapshot is incomplete");
        }
        StreamLog stream = StreamLog.reopen(folder, shared.segmentBytes(), shared.space());
        SnapshotFile snapshot = record.hasSnapshot()
                ? SnapshotFile.reopen(folder.resolve(SNAPSHOT), shared.space(), record.snapshotBytes())
                : null;
        return new Generation(folder, record, snapshot, stream, shared);
    }

    /** Where its stream begins: the position of its snapshot, if it has one. The beginning of the stream may have been released. */
    public StreamStart origin() {
        return record.origin();
    }

    /** A random id of its snapshot. */
    public String id() {
        return record.id();
    }

    /** The replication ID at the end of the stream. */
    public String replicationId() {
        return record.replicationId();
    }

    /** The replication ID that an offset of its stream belongs to. */
    public String replicationIdAt(long offset) {
        return record.replicationIdAt(offset);
    }

    /** The stream, readable while it grows. */
    public StreamBytes stream() {
        return stream;
    }

    /** Parses the stream from an offset at which a unit begins, and at which this database is selected. */
    public CommandStream commandsFrom(long offset, int database) {
        return new CommandStream(stream, offset, database, CommandStream.MAX_BULK_BYTES);
    }

    /** The arrival times of the stream that this process has received. */
    public ArrivalTimes arrivals() {
        return arrivals;
    }

    /** The offset from which on the stream is kept. */
    long startOffset() {
        return stream.start();
    }

    /** The offset up to which the stream has been received. */
    public long endOffset() {
        return stream.end();
    }

    /** The snapshot, readable while it arrives; null if the stream began without one or it was released. */
    public @Nullable SnapshotFile snapshot() {
        return record.hasSnapshot() ? snapshot : null;
    }

    /** Creates an empty list of key names in this generation's folder. The caller closes it. The name must be unique among open lists. */
    public KeyList newKeyList(String name) {
        return new KeyList(folder.resolve(name + ".keys"), shared.space());
    }

    /** Whether PSYNC can resume at the end of this generation. False while its snapshot is incomplete. */
    public boolean canContinue() {
        SnapshotFile kept = snapshot();
        return kept == null || kept.isComplete();
    }

    /** Whether the position belongs to this stream, and the bytes after it have not been deleted. */
    public boolean contains(String replicationId, long offset) {
        return offset >= stream.start() && record.contains(replicationId, offset, stream.end());
    }

    /** Whether the position belongs to this stream, even if that part has been deleted. */
    public boolean hasPassed(String replicationId, long offset) {
        return record.contains(replicationId, offset, stream.end());
    }

    /** Records that some slots of the target hold the stream up to this offset, which may be past this generation's end. */
    public void setAppliedOffset(long offset) {
        appliedOffset = offset;
    }

    /**
     * Whether a server may continue this generation. That is in doubt only if the target has applied more than the spool has. The server
     * must then have those writes too: it has the same replication ID, or branched off from that ID at or after the applied offset.
     */
    public boolean isContinuedBy(ReplicationInfo server) {
        return appliedOffset <= endOffset()
                || server.position().replicationId().equals(replicationId())
                || (replicationId().equals(server.parentReplicationId()) && appliedOffset <= server.forkOffset());
    }

    /** The damage that was found and cut off when it was opened. */
    List<String> recoveryWarnings() {
        return stream.recoveryWarnings();
    }

    /** Takes bytes of the stream, and records their arrival time; see {@link StreamLog#append}. */
    public void append(ByteBuf bytes, long nowMillis) throws IOException {
        // The arrival time is recorded first. A reader that saw the bytes without it could not convert relative TTLs.
        arrivals.onReceived(stream.end() + bytes.readableBytes(), nowMillis);
        try {
            stream.append(bytes);
        } catch (IOException e) {
            // Frees the margin that release() has kept. Without new bytes, it may never be called again.
            stream.release(releasedOffset);
            throw e;
        }
    }

    /**
     * Records that the stream continues under another replication ID from its end on. Call it before appending bytes of that ID. Otherwise
     * a server with the old ID could be asked to continue bytes that it never had.
     */
    public synchronized void switchReplicationId(String replicationId) throws IOException {
        if (!replicationId.equals(record.replicationId())) {
            saveRecord(record.withReplicationId(replicationId, stream.end()));
        }
    }

    /** Marks the snapshot as complete. A background task then syncs it to disk and updates the record, so that a restart can use it. */
    public void markSnapshotComplete() {
        SnapshotFile arrived = snapshot;
        if (arrived == null) {
            throw new IllegalStateException("This replication stream has no snapshot");
        }
        arrived.complete();
        shared.housekeeping().execute(() -> {
            if (!record.isSnapshotArriving()) {
                return; // the snapshot has been released meanwhile
            }
            try {
                arrived.force();
                synchronized (this) {
                    if (!discarded && record.isSnapshotArriving()) {
                        saveRecord(record.withSnapshot(arrived.length()));
                    }
                }
            } catch (ClosedChannelException e) {
                // The copy has released the snapshot meanwhile, or has ended.
            } catch (IOException e) {
                LOG.warn(
                        "Cannot persist the snapshot in {}, so it cannot be reused after a restart: {}",
                        folder,
                        FileText.describeFailure(e));
            }
        });
    }

    /** Deletes the snapshot, once the target holds all of it. */
    public synchronized void releaseSnapshot() throws IOException {
        if (snapshot != null && record.hasSnapshot()) {
            saveRecord(record.withSnapshot(SpoolRecord.NONE));
            snapshot.delete();
        }
    }

    /**
     * Deletes the stream files before an offset that the target has applied. In case the target fails over or restarts without its last
     * writes, some of the applied stream is kept while the spool has room: all since the previous call, and at least a margin.
     */
    public void release(long offset) throws IOException {
        arrivals.release(offset);
        long marginBytes = offset - releasedOffset < QUIET_BYTES ? shared.segmentBytes() : shared.marginBytes();
        long keptFrom = Math.min(releasedOffset, offset - marginBytes);
        releasedOffset = offset;
        stream.release(shared.space().hasRoom() ? keptFrom : offset);
    }

    private void saveRecord(SpoolRecord next) throws IOException {
        if (discarded) {
            // The record would be a new file in a folder that is being removed.
            throw new IOException(folder + " was discarded");
        }
        next.write(folder);
        record = next;
    }

    /** Removes the generation's folder in the background. Readers and the appending source then get an exception. */
    public void discard(String reason) {
        synchronized (this) {
            if (discarded) {
                return;
            }
            discarded = true;
        }
        if (snapshot != null) {
            snapshot.abandon(reason);
        }
        shared.housekeeping().execute(() -> {
            try {
                if (snapshot != null) {
                    snapshot.delete();
                }
                stream.delete();
                Spool.remove(folder);
            } catch (IOException e) {
                LOG.warn("Cannot delete {}: {}", folder, e.toString());
            }
        });
    }

    synchronized boolean isDiscarded() {
        return discarded;
    }

    synchronized void close() throws IOException {
        if (!discarded) {
            stream.close();
            if (snapshot != null) {
                snapshot.close();
            }
        }
    }

    @Override
    public String toString() {
        return folder.getFileName() + " "
                + replicationId().substring(0, Math.min(8, replicationId().length())) + "@" + endOffset();
    }
}
