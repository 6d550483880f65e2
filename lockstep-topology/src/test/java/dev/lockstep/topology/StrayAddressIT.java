package dev.lockstep.topology;

import static dev.lockstep.topology.Watched.at;
import static dev.lockstep.topology.Watched.until;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.internal.NetworkThreads;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** One address of the URI leads to another deployment, which has the same name and a higher epoch. */
class StrayAddressIT {

    private final NetworkThreads threads = NetworkThreads.start();

    @AfterEach
    void stopThreads() {
        threads.close();
    }

    @Test
    void a_sentinel_of_another_group_has_no_say() {
        try (LocalDeployment ours = LocalRedis.sentinel()
                        .replicas(1)
                        .downAfter(Duration.ofMinutes(5))
                        .start();
                LocalDeployment theirs = LocalRedis.sentinel().replicas(1).start()) {
            LocalServer stray = theirs.sentinels().get(0);
            theirs.primary().kill();
            until(
                    "their failover",
                    () -> !String.valueOf(stray.command("SENTINEL", "MASTER", "mymaster"))
                            .contains("config-epoch, 0"));

            staysWith(ours, "redis-sentinel://SEEDS#mymaster", ours.sentinels(), stray);
        }
    }

    @Tag("long")
    @Test
    void a_node_of_another_cluster_has_no_say() {
        try (LocalDeployment ours = LocalRedis.cluster().replicas(0).start();
                LocalDeployment theirs = LocalRedis.cluster().replicas(0).start()) {
            LocalServer stray = theirs.primary(0);
            stray.command("CLUSTER", "BUMPEPOCH");

            staysWith(ours, "redis-cluster://SEEDS", ours.dataNodes(), stray);
        }
    }

    /** Checks a starting watcher, and then one that is running when the stray appears and its own servers stall. */
    private void staysWith(LocalDeployment ours, String uri, List<LocalServer> seeds, LocalServer stray) {
        List<NodeAddress> own = ours.dataNodes().stream().map(Watched::at).toList();
        String mixedUri = uri.replace("SEEDS", at(stray) + "," + at(seeds.get(0)) + "," + at(seeds.get(1)));
        try (TopologyWatcher starting = open(mixedUri)) {
            assertThat(addresses(starting.current())).isSubsetOf(own);
        }

        stray.kill();
        try (TopologyWatcher running = open(mixedUri)) {
            Set<NodeAddress> published = ConcurrentHashMap.newKeySet();
            running.addListener((before, after) -> published.addAll(addresses(after)));
            stray.restart();
            until("the stray is named", () -> running.strayAddresses().equals(List.of(at(stray))));

            ours.servers().forEach(LocalServer::pause);
            until("the outage", () -> nodes(running.current()).noneMatch(Node::reachable));
            ours.servers().forEach(LocalServer::resume);
            until("its end", () -> nodes(running.current()).allMatch(Node::reachable));

            assertThat(published).isSubsetOf(own);
            assertThat(running.sentinels()).map(SentinelView::address).doesNotContain(at(stray));
        }
    }

    @Tag("long")
    @Test
    void without_sentinels_a_start_follows_the_data_that_most_addresses_have() {
        try (LocalDeployment ours = LocalRedis.sentinel().replicas(1).start();
                LocalDeployment theirs = LocalRedis.sentinel().replicas(2).start();
                TopologyWatcher watcher = TopologyWatcher.open(
                        Deployment.parse("redis://" + at(ours.primary()) + "?connectTimeout=10s").toBuilder()
                                .seeds(List.of(
                                        at(theirs.primary()),
                                        at(ours.primary()),
                                        at(ours.replicas().get(0))))
                                .build(),
                        threads.resources())) {
            assertThat(watcher.current().shards().get(0).primary())
                    .extracting(Node::address)
                    .isEqualTo(at(ours.primary()));
        }
    }

    @Tag("long")
    @Test
    void a_cluster_that_is_rebuilt_behind_its_address_is_followed() {
        try (LocalDeployment first = LocalRedis.cluster().replicas(0).start();
                LocalDeployment second = LocalRedis.cluster().replicas(0).start();
                LocalEndpoint name = LocalEndpoint.to(first.primary(0));
                TopologyWatcher watcher = open("redis-cluster://" + name)) {
            name.moveTo(second.primary(0));
            first.servers().forEach(LocalServer::kill);

            Set<NodeAddress> rebuilt =
                    second.dataNodes().stream().map(Watched::at).collect(Collectors.toSet());
            until(
                    "the new cluster",
                    () -> addresses(watcher.current()).equals(rebuilt)
                            && watcher.current().shards().stream().allMatch(shard -> shard.primary() != null));
        }
    }

    private TopologyWatcher open(String uri) {
        return TopologyWatcher.open(Deployment.parse(uri), threads.resources());
    }

    private static Stream<Node> nodes(Topology topology) {
        return topology.shards().stream().flatMap(Shard::nodes);
    }

    private static Set<NodeAddress> addresses(Topology topology) {
        return nodes(topology).map(Node::address).collect(Collectors.toSet());
    }
}
