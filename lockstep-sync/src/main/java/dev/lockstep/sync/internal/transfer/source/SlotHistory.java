package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.sync.internal.transfer.server.SlotView;
import dev.lockstep.topology.Position;
import java.io.DataInput;
import java.io.DataOutput;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.BitSet;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongUnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Records, from the polls of a cluster shard's primary, between which replication offsets each of its slots began to leave it. The stream
 * does not show that: MIGRATE is replicated as an ordinary DEL, which a copy must not apply to the target. Thread-safe.
 *
 * <p>A slot is <em>staying</em> if the shard imports it, or owns it and does not migrate it. A migration begins when it no longer stays.
 */
public final class SlotHistory {

    /**
     * A period in which the keys of a slot may have moved to another shard.
     *
     * @param stableOffset no key had moved up to this offset; -1 if the first poll found the slot leaving
     * @param stableNanos when the poll with that offset was sent; null if there is none
     * @param seenOffset the offset of the first poll that found the slot leaving. After it, the shard creates no key in the slot
     * @param endOffset the offset of the poll that found the migration called off; {@code Long.MAX_VALUE} if none has
     */
    public record Migration(long stableOffset, @Nullable Long stableNanos, long seenOffset, long endOffset) {

        private Migration endedAt(long offset) {
            return new Migration(stableOffset, stableNanos, seenOffset, offset);
        }
    }

    /**
     * One answered poll. The slots were read after the position.
     *
     * @param clusterNodes the whole reply, which is parsed only if the slots of other nodes are needed
     * @param own the primary's own slots only
     */
    private record Poll(Position position, long sentNanos, String clusterNodes, SlotView own, BitSet staying) {

        static Poll of(Position position, long sentNanos, String clusterNodes) {
            SlotView own = SlotView.parse(
                    clusterNodes.lines().filter(line -> line.contains("myself")).collect(Collectors.joining("\n")));
            BitSet staying = own.ownedOrImporting();
            own.migrating().keySet().forEach(staying::clear);
            return new Poll(position, sentNanos, clusterNodes, own, staying);
        }
    }

    private final Map<Integer, Migration> migrations = new ConcurrentHashMap<>();
    private volatile long firstOffset;
    private volatile @Nullable Poll latest;

    /**
     * Records an answered poll. Returns whether the shard has had writes since the previous one, while slots moved to or from it.
     *
     * @throws IllegalArgumentException if the text is no reply to {@code CLUSTER NODES}
     */
    public synchronized boolean record(Position position, long sentNanos, String clusterNodes) {
        Poll previous = latest;
        Poll poll = Poll.of(position, sentNanos, clusterNodes);
        record(poll);
        if (previous == null || previous.position.equals(position)) {
            return false;
        }
        return !poll.own.isStable() || !poll.staying.equals(previous.staying);
    }

    /** Records that the shard has given away all its slots, as if a last poll had shown that. */
    synchronized void recordDissolved(Position end) {
        Poll previous = latest;
        if (previous != null) {
            SlotView none = new SlotView(previous.own.id(), new BitSet(), Map.of(), Map.of(), Map.of());
            record(new Poll(end, previous.sentNanos, "", none, new BitSet()));
        }
    }

    private synchronized void record(Poll poll) {
        Poll previous = latest;
        long offset = poll.position.offset();
        if (previous == null) {
            firstOffset = offset;
        } else {
            BitSet changed = (BitSet) previous.staying.clone();
            changed.xor(poll.staying);
            changed.stream().forEach(slot -> {
                if (previous.staying.get(slot)) {
                    migrations.put(
                            slot,
                            new Migration(previous.position.offset(), previous.sentNanos, offset, Long.MAX_VALUE));
                } else {
                    migrations.computeIfPresent(slot, (_, open) -> open.endedAt(offset));
                }
            });
        }
        latest = poll;
        notifyAll();
    }

    /** The position of the latest poll; null if none was answered. */
    public @Nullable Position position() {
        Poll poll = latest;
        return poll == null ? null : poll.position;
    }

    /** The node ID of the primary at the latest poll; empty if none was answered. */
    public String primaryId() {
        Poll poll = latest;
        return poll == null ? "" : poll.own.id();
    }

    /** When the latest poll was sent. Requires a {@link #position}. */
    public long polledAtNanos() {
        return Objects.requireNonNull(latest).sentNanos;
    }

    /** Waits until the next poll is answered, or the time has passed. */
    public synchronized void awaitPoll(long waitNanos) throws InterruptedException {
        TimeUnit.NANOSECONDS.timedWait(this, waitNanos);
    }

    /** The migration of one of the shard's slots that includes an offset; null if the polls show none. */
    public @Nullable Migration migrationAt(int slot, long offset) {
        Poll poll = latest;
        Migration known = migrations.get(slot);
        if (known != null) {
            return offset > known.stableOffset && offset <= known.endOffset ? known : null;
        }
        // Otherwise a slot that is not staying has been leaving, or gone, since the first poll.
        return poll == null || poll.staying.get(slot) ? null : new Migration(-1, null, firstOffset, Long.MAX_VALUE);
    }

    public boolean isStaying(int slot) {
        Poll poll = latest;
        return poll != null && poll.staying.get(slot);
    }

    public boolean ownsOrImports(int slot) {
        Poll poll = latest;
        return poll != null && poll.own.ownsOrImports(slot);
    }

    /** Returns a new set. */
    public BitSet stayingSlots() {
        Poll poll = latest;
        return poll == null ? new BitSet() : (BitSet) poll.staying.clone();
    }

    /** The caller must not change the set. */
    public BitSet ownedSlots() {
        Poll poll = latest;
        return poll == null ? new BitSet() : poll.own.owned();
    }

    /** The slots at the latest poll, with those of the other nodes; null if none was answered. */
    public @Nullable SlotView view() {
        Poll poll = latest;
        if (poll == null) {
            return null;
        }
        return poll.clusterNodes.isEmpty() ? poll.own : SlotView.parse(poll.clusterNodes);
    }

    /** @param toMillis converts monotonic nanoseconds to milliseconds since 1970 */
    synchronized void writeTo(DataOutput out, LongUnaryOperator toMillis) throws IOException {
        Poll poll = latest;
        out.writeBoolean(poll != null);
        if (poll == null) {
            return;
        }
        out.writeUTF(poll.position.replicationId());
        out.writeLong(poll.position.offset());
        out.writeLong(toMillis.applyAsLong(poll.sentNanos));
        byte[] nodes = poll.clusterNodes.getBytes(StandardCharsets.UTF_8);
        out.writeInt(nodes.length);
        out.write(nodes);
        out.writeLong(firstOffset);
        out.writeInt(migrations.size());
        for (Map.Entry<Integer, Migration> each : migrations.entrySet()) {
            Migration migration = each.getValue();
            out.writeShort(each.getKey());
            out.writeLong(migration.stableOffset);
            out.writeLong(toMillis.applyAsLong(Objects.requireNonNull(migration.stableNanos)));
            out.writeLong(migration.seenOffset);
            out.writeLong(migration.endOffset);
        }
    }

    /** The opposite of {@link #writeTo}. */
    synchronized void readFrom(DataInput in, LongUnaryOperator toNanos) throws IOException {
        if (!in.readBoolean()) {
            return;
        }
        Position position = new Position(in.readUTF(), in.readLong());
        long sentNanos = toNanos.applyAsLong(in.readLong());
        byte[] nodes = new byte[in.readInt()];
        in.readFully(nodes);
        latest = Poll.of(position, sentNanos, new String(nodes, StandardCharsets.UTF_8));
        firstOffset = in.readLong();
        for (int left = in.readInt(); left > 0; left--) {
            migrations.put(
                    in.readUnsignedShort(),
                    new Migration(in.readLong(), toNanos.applyAsLong(in.readLong()), in.readLong(), in.readLong()));
        }
    }

    /** Forgets the migrations of slots that another shard's stream carries by now. */
    public void forget(BitSet slots) {
        slots.stream().forEach(migrations::remove);
    }
}
