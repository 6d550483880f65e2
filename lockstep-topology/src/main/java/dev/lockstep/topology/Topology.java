package dev.lockstep.topology;

import dev.lockstep.topology.internal.KeySlot;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** A snapshot of a deployment: its shards, each with its slots, primary and replicas. Immutable; compares by value. */
public final class Topology {

    /** Where a range of slots begins and ends, and the shard that owns it. */
    private record OwnedRange(int first, int last, Shard shard) {}

    private static final Message REPLICA_ENDPOINT = Message.of("topology.guarantee.replica");

    private final long version;
    private final List<Shard> shards;
    private final Map<Promise, String> unkeptPromises;
    private final Map<Promise, Message> unkeptPromiseMessages;
    private final Set<Promise> denied;

    /** Built lazily: most topologies differ only in offsets, and never serve a slot lookup. */
    private volatile OwnedRange @Nullable [] slotIndex;

    /** See {@link #version()} and {@link #shards()}. */
    public Topology(long version, List<Shard> shards) {
        this(version, shards, Map.of());
    }

    /** See also {@link #unkeptPromises()}. */
    public Topology(long version, List<Shard> shards, Map<Promise, String> unkeptPromises) {
        this(version, shards, unkeptPromises, Set.of());
    }

    /** See also {@link #deniedPromises()}. */
    public Topology(
            long version, List<Shard> shards, Map<Promise, String> unkeptPromises, Set<Promise> deniedPromises) {
        this(version, shards, deniedPromises, mapValues(unkeptPromises, Message::verbatim));
    }

    private Topology(long version, List<Shard> shards, Set<Promise> denied, Map<Promise, Message> reasons) {
        this.version = version;
        this.shards = List.copyOf(shards);
        this.unkeptPromises = mapValues(reasons, Message::toString);
        this.unkeptPromiseMessages = mapValues(reasons, Function.identity());
        this.denied = Set.copyOf(denied);
    }

    /**
     * <b>Internal:</b> As the constructor, with reasons that can be translated.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public static Topology withMessages(
            long version, List<Shard> shards, Map<Promise, Message> unkeptPromises, Set<Promise> deniedPromises) {
        return new Topology(version, shards, deniedPromises, unkeptPromises);
    }

    private static <A, B> Map<Promise, B> mapValues(Map<Promise, A> reasons, Function<A, B> mapper) {
        if (reasons.isEmpty()) {
            return Map.of();
        }
        Map<Promise, B> mapped = new EnumMap<>(Promise.class);
        reasons.forEach((promise, reason) -> mapped.put(promise, mapper.apply(reason)));
        return Collections.unmodifiableMap(mapped);
    }

    /**
     * The client guarantees that do not hold on this deployment, each with the reason. Empty if all hold, and until a primary has been
     * checked, as in version 0.
     */
    public Map<Promise, String> unkeptPromises() {
        return unkeptPromises;
    }

    /**
     * <b>Internal:</b> The translatable form of {@link #unkeptPromises}.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public Map<Promise, Message> unkeptPromiseMessages() {
        return unkeptPromiseMessages;
    }

    /**
     * <b>Internal:</b> Whether a client's address leads only to replicas, and stands in for the primary.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public boolean isReplicaEndpoint() {
        return REPLICA_ENDPOINT.equals(unkeptPromiseMessages.get(Promise.DURABLE_WRITES));
    }

    /** Those of the {@link #unkeptPromises()} whose reason is a missing ACL permission, rather than a limitation of the endpoint. */
    public Set<Promise> deniedPromises() {
        return denied;
    }

    /**
     * Grows by one with each structural change (primary, replica, replication link, replication ID, slot owner). Offsets may differ between
     * two topologies of one version.
     */
    public long version() {
        return version;
    }

    /** Ordered by first slot, those without slots last; one for a single server or a Sentinel group. */
    public List<Shard> shards() {
        return shards;
    }

    /** The shard that owns a slot from 0 to 16383; null while none does. Cheap. */
    public @Nullable Shard shardOf(int slot) {
        OwnedRange[] ranges = slotIndex;
        if (ranges == null) {
            ranges = buildSlotIndex();
            slotIndex = ranges;
        }
        int from = 0;
        int to = ranges.length - 1;
        while (from <= to) {
            int middle = (from + to) >>> 1;
            OwnedRange range = ranges[middle];
            if (slot < range.first()) {
                to = middle - 1;
            } else if (slot > range.last()) {
                from = middle + 1;
            } else {
                return range.shard();
            }
        }
        return null;
    }

    /** The slots that no shard owns, in order; mostly none. */
    public List<SlotRange> uncovered() {
        BitSet slots = new BitSet(KeySlot.COUNT);
        slots.set(0, KeySlot.COUNT);
        shards.forEach(shard -> shard.slots().forEach(range -> slots.clear(range.first(), range.last() + 1)));
        return SlotRange.of(slots);
    }

    private OwnedRange[] buildSlotIndex() {
        OwnedRange[] ranges = shards.stream()
                .flatMap(shard ->
                        shard.slots().stream().map(range -> new OwnedRange(range.first(), range.last(), shard)))
                .toArray(OwnedRange[]::new);
        Arrays.sort(ranges, Comparator.comparingInt(OwnedRange::first));
        return ranges;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Topology that
                && version == that.version
                && shards.equals(that.shards)
                && unkeptPromises.equals(that.unkeptPromises);
    }

    @Override
    public int hashCode() {
        return Objects.hash(version, shards, unkeptPromises);
    }

    /** A one-line summary: the version, and each shard's nodes with their replication positions. */
    @Override
    public String toString() {
        return "Topology " + version + " " + shards;
    }
}
