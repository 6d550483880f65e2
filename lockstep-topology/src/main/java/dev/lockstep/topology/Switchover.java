package dev.lockstep.topology;

import dev.lockstep.topology.internal.switchover.SwitchoverRun;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A planned change of a shard's primary that has taken place, without the loss of an acknowledged write.
 *
 * <p>Writes were held back at the old primary until a replica had applied all of them and had taken over. Immutable.
 *
 * @param shard the shard's name such as {@code mymaster}
 * @param from the former primary, which is a replica now
 * @param to the new one
 * @param writeGap for how long no node took writes: from the moment before they were held back to the moment when the new primary took
 *     them and the old one turned them away. In a Redis Cluster, where the servers do it among themselves, it is counted from the order
 *     to them, and so too long rather than too short
 * @param cut where the new primary's history left the old one: no write that was acknowledged before has a higher offset
 * @param history the new primary's history
 * @param remarks what did not go as planned and does no harm to the data, for people; mostly empty
 */
public record Switchover(
        String shard,
        NodeAddress from,
        NodeAddress to,
        Duration writeGap,
        Position cut,
        String history,
        List<String> remarks) {

    /** Begins each line of progress that warns of what applications may notice at the new primary. */
    public static final String WARNING = "Warning: ";

    public Switchover {
        remarks = List.copyOf(remarks);
    }

    /**
     * Makes a replica the primary of its shard. Returns when the sentinels, or the cluster, name it and the others follow
     * it, or when that takes longer than expected, with a remark.
     *
     * <p>Until the order to take over is given, an interrupt of the calling thread ends it and leaves everything as it was;
     * after that it is carried through. An interrupt stays set.
     *
     * @param watcher of the deployment, open
     * @param target the replica that shall be primary; null: of a Sentinel group or a cluster of one shard the one that its
     *     servers, or its offset, prefer
     * @param progress receives lines for people about each step, on another thread. A warning begins with {@link #WARNING}
     * @throws SwitchoverException if it would not be safe, or failed; it says whether anything changed
     */
    public static Switchover run(TopologyWatcher watcher, @Nullable NodeAddress target, Consumer<String> progress) {
        return run(watcher, target, false, progress);
    }

    /**
     * As {@link #run(TopologyWatcher, NodeAddress, Consumer)}.
     *
     * @param acceptDifferences whether to go on, with a warning, if applications could not log in or write at the new primary. What
     *     could lose an acknowledged write is still refused
     */
    public static Switchover run(
            TopologyWatcher watcher,
            @Nullable NodeAddress target,
            boolean acceptDifferences,
            Consumer<String> progress) {
        return SwitchoverRun.run(
                watcher,
                watcher.adminConnections(SwitchoverRun.CLIENT_NAME),
                watcher.clock(),
                target,
                acceptDifferences,
                progress);
    }
}
