package dev.lockstep.topology;

import dev.lockstep.topology.internal.decide.AnnouncedAddress;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One primary and its replicas, owners of the same slots. Immutable.
 *
 * @param name stable for the life of the watcher: the Sentinel name such as {@code mymaster}; in a Redis Cluster the first
 *     eight digits of the id of the node that was its primary when it was first seen
 * @param slots the slots it owns, as ordered, disjoint ranges; none for a primary of a Redis Cluster that owns none yet
 * @param epoch the configuration epoch in which its primary claims the slots; that of the sentinels for a Sentinel group
 * @param primary the verified primary (its own answer said so). It stays here, not reachable, while it is silent
 *     and nothing has replaced it; null only before the first one was found or after a known demotion without successor
 * @param replicas the other known data nodes of the shard, ordered by address, reachable or not
 */
public record Shard(
        String name,
        List<SlotRange> slots,
        long epoch,
        @Nullable Node primary,
        List<Node> replicas) {

    private static final Pattern NODE_ID_PREFIX = Pattern.compile("[0-9a-f]{8}");

    public Shard {
        slots = List.copyOf(slots);
        replicas = List.copyOf(replicas);
    }

    /** A name for people: {@code slots 0-5460} in a Redis Cluster, where {@link #name} is a hash; else that name. */
    public String label() {
        return labelMessage().toString();
    }

    /**
     * <b>Internal:</b> The translatable form of {@link #label}.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public Message labelMessage() {
        if (slots.isEmpty()) {
            return Message.of("topology.shard.no-slots");
        }
        if (slots.equals(List.of(SlotRange.ALL))
                && !NODE_ID_PREFIX.matcher(name).matches()) {
            return Message.verbatim(name);
        }
        return slots.size() <= 2
                ? Message.of("topology.shard.slots", SlotRange.text(slots))
                : Message.of("topology.shard.many-ranges", slots.getFirst().brief(), slots.size() - 1);
    }

    /** The primary, if there is one, and then the replicas. */
    public Stream<Node> nodes() {
        return Stream.concat(Stream.ofNullable(primary), replicas.stream());
    }

    /**
     * Whether the primary reports the replica as in sync, with an acknowledgement in the last seconds. If such a replica is unreachable, it
     * merely announces an address that this process cannot reach; {@link Node#problem} says so.
     */
    public boolean hasInStep(Node replica) {
        return primary != null
                && primary.reachable()
                && primary.info() != null
                && AnnouncedAddress.isInSync(primary.info(), replica.address());
    }

    /** {@code name: primary <- replicas}, for people. */
    @Override
    public String toString() {
        return name + ": " + (primary == null ? "no primary" : primary) + " <- " + replicas;
    }
}
