package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.NodeLine;
import dev.lockstep.topology.internal.decide.SlotTable;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Derives a {@link FailoverForecast} from what the other nodes report about a primary in {@code CLUSTER NODES}. */
final class ClusterForecast {

    /** An older ping without a reply is not merely in flight. */
    private static final long IN_FLIGHT_MILLIS = 1_000;
    /** Where {@code cluster-node-timeout} cannot be read, it only decides when a failover counts as overdue. */
    private static final long ASSUMED_TIMEOUT_MILLIS = 60_000;

    /**
     * One node's line about a primary.
     *
     * @param nowMillis the time on that node's clock, to which the line refers; 0 if the node does not report it
     */
    private record Observer(NodeLine line, long nowMillis) {

        boolean missesPrimary() {
            return hasFlaggedIt()
                    || !line.connected()
                    || (line.pingSentMillis() > 0 && nowMillis - line.pingSentMillis() > IN_FLIGHT_MILLIS);
        }

        boolean hasFlaggedIt() {
            return line.flags().contains("fail") || line.flags().contains("fail?");
        }

        /** The timeout runs from the first unanswered ping, which is sent at most half a timeout after the last reply. */
        long millisUntilFlagged(long timeoutMillis) {
            long pingMillis = line.pingSentMillis() > 0
                    ? line.pingSentMillis()
                    : Math.max(nowMillis, line.pongReceivedMillis() + timeoutMillis / 2);
            return pingMillis + timeoutMillis - nowMillis;
        }
    }

    private ClusterForecast() {}

    static Optional<FailoverForecast> of(ObservedFacts facts, ShardServers shard) {
        List<Observer> observers = observersOf(facts, shard);
        if (observers.isEmpty()) {
            return Optional.empty();
        }
        Optional<Server> promoted =
                shard.replicas().stream().filter(Server::isPrimary).findFirst();
        if (promoted.isPresent()) {
            return promoted.map(FailoverForecast::promoted);
        }

        // Nodes stop pinging an address at which another ID answers, so they never flag the old ID as failed.
        if (observers.stream()
                .allMatch(each -> each.line.flags().contains("noaddr")
                        && !each.line.flags().contains("fail"))) {
            return Optional.of(FailoverForecast.impossible(Message.of("doctor.failover.cluster.new-id")));
        }
        if (observers.stream().noneMatch(Observer::missesPrimary)) {
            return Optional.of(new FailoverForecast(
                    FailoverForecast.Kind.UNDETECTED, Message.of("doctor.failover.cluster.undetected")));
        }
        List<ShardServers> voters = facts.shardsWithSlots();
        long up = voters.stream()
                .filter(each -> each.hasReachablePrimary()
                        || observersOf(facts, each).stream().noneMatch(Observer::missesPrimary))
                .count();
        if (2 * up <= voters.size()) {
            return Optional.of(
                    FailoverForecast.impossible(Message.of("doctor.failover.cluster.no-majority", up, voters.size())));
        }
        boolean noneHasSynced = shard.reachableReplicas().stream()
                .allMatch(replica ->
                        replica.hasNeverSynced() && !replica.settings().is("cluster-replica-validity-factor", "0"));
        return FailoverForecast.withoutCandidate(shard)
                .or(() -> Optional.of(
                        noneHasSynced
                                ? FailoverForecast.impossible(Message.of("doctor.failover.cluster.never-synced"))
                                : timed(shard, observers)));
    }

    private static FailoverForecast timed(ShardServers shard, List<Observer> observers) {
        long configured = shard.replicas().stream()
                .mapToLong(replica -> replica.settings().number("cluster-node-timeout", 0))
                .max()
                .orElse(0);
        long timeoutMillis = configured > 0 ? configured : ASSUMED_TIMEOUT_MILLIS;
        // The median, since a majority must flag the primary.
        long[] delays = observers.stream()
                .filter(each -> each.nowMillis > 0)
                .mapToLong(each -> each.millisUntilFlagged(timeoutMillis))
                .sorted()
                .toArray();
        long detectionMillis = delays.length == 0 ? 0 : delays[delays.length / 2];
        // Gossip may take half a timeout to collect that majority.
        if (-detectionMillis > FailoverForecast.OVERDUE_MILLIS + timeoutMillis / 2) {
            return FailoverForecast.overdue(-detectionMillis, Message.EMPTY);
        }
        if (observers.stream().anyMatch(each -> each.line.flags().contains("fail"))) {
            return FailoverForecast.expected(Message.of("doctor.failover.cluster.in-progress"));
        }
        return FailoverForecast.expected(
                configured > 0 && delays.length > 0
                        ? Message.of(
                                "doctor.failover.cluster.eta", FailoverForecast.secondsUntilPromotion(detectionMillis))
                        : Message.of("doctor.failover.cluster.after-timeout"));
    }

    /** The time since the primary's last reply to the node that has missed it for longest. */
    static long outageMillis(ObservedFacts facts, ShardServers shard) {
        return observersOf(facts, shard).stream()
                .filter(each -> each.line.pongReceivedMillis() > 0)
                .mapToLong(each -> each.nowMillis - each.line.pongReceivedMillis())
                .max()
                .orElse(0);
    }

    /** What each node reports about the owner of the shard's slots. */
    private static List<Observer> observersOf(ObservedFacts facts, ShardServers shard) {
        return shard.shard().slots().stream()
                .limit(1)
                .flatMap(range -> facts.servers().flatMap(server -> {
                    SlotTable table = server.slots();
                    long nowMillis = server.info().number("server_time_usec", 0) / 1_000;
                    return Stream.ofNullable(table == null ? null : table.ownerLine(range.first()))
                            .map(line -> new Observer(line, nowMillis));
                }))
                .toList();
    }
}
