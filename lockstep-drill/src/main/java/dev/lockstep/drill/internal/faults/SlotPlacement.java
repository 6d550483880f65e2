package dev.lockstep.drill.internal.faults;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Set;

/**
 * The history of slot ownership in a drill: the initial owners, and every move since. Checkers use it to decide whether a shard's failover
 * can have affected a key. While a slot moves, its keys may be on either shard, so both count as possible owners.
 *
 * <p>Shards are numbered from 0. In a deployment of one shard, that shard always owns all slots. Thread-safe.
 */
public final class SlotPlacement {
    public static final int SLOTS = 16_384;

    /**
     * The move of some slots to another shard.
     *
     * @param startNanos before this the old owner has them for sure
     * @param endNanos from here on the new owner has them for sure; {@link Long#MAX_VALUE} while it is not over
     */
    public record Move(Set<Integer> slots, int fromShard, int toShard, long startNanos, long endNanos) {
        public Move {
            slots = Set.copyOf(slots);
        }
    }

    private final int[] initialOwners;
    private final int shardCount;
    private final List<Move> moves = new ArrayList<>();

    private SlotPlacement(int[] initialOwners, int shardCount, List<Move> moves) {
        this.initialOwners = initialOwners.clone();
        this.shardCount = shardCount;
        this.moves.addAll(moves);
    }

    /** The placement of a deployment that has one shard. */
    public static SlotPlacement single() {
        return new SlotPlacement(new int[SLOTS], 1, List.of());
    }

    /** @param initialOwners the owner of each slot at the beginning */
    public static SlotPlacement of(int[] initialOwners, int shardCount) {
        return new SlotPlacement(initialOwners, shardCount, List.of());
    }

    public int shardCount() {
        return shardCount;
    }

    public synchronized void recordMoveStarted(Move move) {
        moves.add(move);
    }

    public synchronized void recordMoveCompleted(Move move, long atNanos) {
        moves.replaceAll(m -> m.equals(move) ? new Move(m.slots, m.fromShard, m.toShard, m.startNanos, atNanos) : m);
    }

    /** A copy that later moves do not change. */
    public synchronized SlotPlacement snapshot() {
        return new SlotPlacement(initialOwners, shardCount, moves);
    }

    public synchronized List<Move> moves() {
        return List.copyOf(moves);
    }

    /** The slots whose last known owner is this shard, except those that are moving. */
    public synchronized BitSet ownedBy(int shard) {
        BitSet owned = new BitSet(SLOTS);
        for (int slot = 0; slot < SLOTS; slot++) {
            if (mayOwn(shard, slot, Long.MAX_VALUE, Long.MAX_VALUE)) {
                owned.set(slot);
            }
        }
        moves.stream()
                .filter(move -> move.endNanos == Long.MAX_VALUE)
                .forEach(move -> move.slots.forEach(owned::clear));
        return owned;
    }

    /** Whether the shard may have owned the slot at some time in this interval, both ends included. */
    public synchronized boolean mayOwn(int shard, int slot, long fromNanos, long toNanos) {
        int owner = initialOwners[slot];
        long ownedSinceNanos = Long.MIN_VALUE;
        // Walk through the slot's owners in order. Each may hold it from the start of the move that brings it until
        // the end of the move that takes it away.
        for (Move move : moves) {
            if (move.slots.contains(slot)) {
                if (owner == shard && ownedSinceNanos <= toNanos && fromNanos <= move.endNanos) {
                    return true;
                }
                owner = move.toShard;
                ownedSinceNanos = move.startNanos;
            }
        }
        return owner == shard && ownedSinceNanos <= toNanos;
    }

    /** Whether no other shard can have owned the slot at any time in this interval. */
    public boolean certainlyOwns(int shard, int slot, long fromNanos, long toNanos) {
        for (int other = 0; other < shardCount; other++) {
            if (other != shard && mayOwn(other, slot, fromNanos, toNanos)) {
                return false;
            }
        }
        return true;
    }

    /** When the slot last arrived at this shard, among the moves that began by {@code untilNanos}; {@link Long#MIN_VALUE} if never. */
    public synchronized long lastArrivalNanos(int shard, int slot, long untilNanos) {
        long lastArrivalNanos = Long.MIN_VALUE;
        for (Move move : moves) {
            if (move.toShard == shard && move.startNanos <= untilNanos && move.slots.contains(slot)) {
                lastArrivalNanos = Math.max(lastArrivalNanos, move.endNanos);
            }
        }
        return lastArrivalNanos;
    }
}
