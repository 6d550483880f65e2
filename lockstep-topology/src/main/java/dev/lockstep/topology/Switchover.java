package dev.lockstep.topology;

import dev.lockstep.topology.internal.switchover.AdminConnections;
import dev.lockstep.topology.internal.switchover.SwitchoverContext;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The result of a switchover: a planned change of a shard's primary that loses no acknowledged write. {@code run} performs one.
 *
 * <p>Writes were paused at the old primary until a replica had applied all of them and had taken over. Immutable.
 *
 * @param shard the shard's name such as {@code mymaster}
 * @param from the former primary, which is a replica now
 * @param to the new primary
 * @param writeGap for how long no node accepted writes: from just before the pause until the new primary accepted them and the old one
 *     rejected them. In a Redis Cluster it is measured from {@code CLUSTER FAILOVER}, and so is an upper bound
 * @param cut where the new primary's replication stream forked from the old one: no write acknowledged before has a higher offset
 * @param replicationId the new primary's replication ID
 * @param remarks messages about deviations that did not harm the data; usually empty
 */
public record Switchover(
        String shard,
        NodeAddress from,
        NodeAddress to,
        Duration writeGap,
        Position cut,
        String replicationId,
        List<String> remarks) {

    /** Begins each line of progress that warns of what applications may notice at the new primary. */
    public static final String WARNING = "Warning: ";

    /** Changes how a switchover proceeds. */
    public enum Option {
        /** Go on, with a warning, if the new primary would lock applications out, refuse writes, or keep less data. */
        ACCEPT_DIFFERENCES,
        /**
         * Keep writes paused until the sentinels name the new primary, about a second longer, and then disconnect the clients that rely
         * on them, so that these get no {@code READONLY} or {@code UNBLOCKED} error. By default that is done for the clients that are
         * known to use another library. This option includes those that may be Lockstep's, which then fails the writes that it cannot
         * safely repeat; Redis tells them apart since 7.2. No effect on a Redis Cluster.
         */
        WAIT_FOR_SENTINELS,
        /** End the pause as early as possible, even if clients of other libraries then get errors. */
        NO_WAIT_FOR_SENTINELS
    }

    public Switchover {
        remarks = List.copyOf(remarks);
    }

    /**
     * Makes a replica the primary of its shard. Returns when the sentinels or the cluster name it and the other nodes replicate from it, or
     * with a remark if that takes longer than expected.
     *
     * <p>Until the failover command is sent, an interrupt cancels the switchover and leaves everything as it was; after that it runs to
     * completion. The interrupt flag stays set.
     *
     * @param watcher an open watcher of the deployment
     * @param target the replica to promote. If null, the sentinels choose, or in a cluster of one shard the highest offset
     * @param progress receives a message about each step, on another thread. A warning begins with {@link #WARNING}
     * @throws SwitchoverException if it would not be safe, or failed; it says whether anything changed
     */
    public static Switchover run(TopologyWatcher watcher, @Nullable NodeAddress target, Consumer<String> progress) {
        return run(watcher, target, false, progress);
    }

    /**
     * As {@link #run(TopologyWatcher, NodeAddress, Consumer)}.
     *
     * @param acceptDifferences whether to go on, with a warning, as {@link Option#ACCEPT_DIFFERENCES} does. What could lose an
     *     acknowledged write is still refused
     */
    public static Switchover run(
            TopologyWatcher watcher,
            @Nullable NodeAddress target,
            boolean acceptDifferences,
            Consumer<String> progress) {
        return run(watcher, target, acceptDifferences, progress, progress);
    }

    /**
     * As {@link #run(TopologyWatcher, NodeAddress, boolean, Consumer)}.
     *
     * @param warnings receives the warnings instead of {@code progress}
     */
    public static Switchover run(
            TopologyWatcher watcher,
            @Nullable NodeAddress target,
            boolean acceptDifferences,
            Consumer<String> progress,
            Consumer<String> warnings) {
        Set<Option> options = acceptDifferences ? Set.of(Option.ACCEPT_DIFFERENCES) : Set.of();
        return run(watcher, target, options, progress, warnings);
    }

    /** As {@link #run(TopologyWatcher, NodeAddress, boolean, Consumer, Consumer)}, with any options. */
    public static Switchover run(
            TopologyWatcher watcher,
            @Nullable NodeAddress target,
            Set<Option> options,
            Consumer<String> progress,
            Consumer<String> warnings) {
        AdminConnections connections = watcher.adminConnections(SwitchoverContext.CLIENT_NAME);
        return new SwitchoverContext(watcher, connections, watcher.nanoClock(), Set.copyOf(options), progress, warnings)
                .run(target);
    }
}
