package dev.lockstep.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.EndpointKind;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Promise;
import dev.lockstep.watch.internal.model.Event;
import dev.lockstep.watch.internal.model.WatchState.DeploymentState;
import dev.lockstep.watch.internal.model.WatchState.NodeState;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What {@code watch} sees of a primary and its replica behind one address. */
class EndpointWatchIT {

    @TempDir
    Path folder;

    private Watching watch(String uri) {
        return new Watching(folder, all -> all.deployment("shop", Deployment.parse(uri)));
    }

    private static List<NodeState> nodes(DeploymentState state) {
        return state.shards().stream().flatMap(shard -> shard.nodes().stream()).toList();
    }

    /** Waits until the replica is in step, if the endpoint shows that. */
    private static DeploymentState untilSettled(Watching watch) {
        return watch.untilDeployment(now -> now.examined()
                && now.health().equals("ok")
                && (now.unkeptPromises().containsKey(Promise.LOSSES_REPORTED)
                        || nodes(now).stream().anyMatch(node -> node.lagBytes() != null)));
    }

    @Test
    void aFailoverToAHiddenReplicaIsSeen() {
        try (LocalDeployment servers = LocalRedis.standalone().replicas(1).start();
                LocalEndpoint endpoint =
                        LocalEndpoint.like(EndpointKind.ELASTICACHE).start(servers.primary());
                Watching watch = watch(endpoint.uri())) {
            LocalServer replica = servers.replicas().get(0);
            DeploymentState before = untilSettled(watch);
            assertThat(nodes(before)).extracting(NodeState::state).containsExactly("primary", "hidden");
            assertThat(before.limits()).singleElement().asString().contains("reads from replicas");
            assertThat(watch.get("metrics").lines().filter(line -> line.startsWith("lockstep_server_up")))
                    .singleElement()
                    .asString()
                    .endsWith(" 1.0");

            servers.primary().kill();
            DeploymentState during = watch.untilDeployment(now -> now.health().equals("error"));
            assertThat(Watching.codes(during.findings())).contains("no-primary").doesNotContain("replica-down");
            replica.command("REPLICAOF", "NO", "ONE");
            endpoint.moveTo(replica);

            DeploymentState after = watch.untilDeployment(now -> now.totals().failovers() == 1);
            assertThat(after.events()).extracting(Event::server).containsOnly(endpoint.toString());
            assertThat(after.events().get(0).kind()).isEqualTo("failover");
            assertThat(after.events().get(0).outageMillis()).isPositive();
        }
    }

    @Tag("long")
    @Test
    void aHiddenReplicaThatDiesIsMissed() {
        try (LocalDeployment servers = LocalRedis.standalone().replicas(1).start();
                LocalEndpoint endpoint =
                        LocalEndpoint.like(EndpointKind.ELASTICACHE).start(servers.primary());
                Watching watch = watch(endpoint.uri())) {
            untilSettled(watch);

            servers.replicas().get(0).kill();

            assertThat(watch.untilDeployment(
                                    now -> Watching.codes(now.findings()).contains("replica-down"))
                            .health())
                    .isNotEqualTo("ok");
        }
    }

    @Tag("long")
    @ParameterizedTest
    @CsvSource({"ELASTICACHE, failover", "AZURE, new-process", "REDIS_CLOUD, new-process"})
    void anAddressThatLeavesALivingPrimaryIsFollowed(EndpointKind kind, String event) {
        try (LocalDeployment servers = LocalRedis.standalone().replicas(1).start();
                LocalEndpoint endpoint = LocalEndpoint.like(kind).start(servers.primary());
                Watching watch = watch(endpoint.uri())) {
            LocalServer replica = servers.replicas().get(0);
            untilSettled(watch);

            replica.command("REPLICAOF", "NO", "ONE");
            endpoint.moveTo(replica);

            DeploymentState after = watch.untilDeployment(now -> now.totals().failovers() == 1);
            assertThat(after.events()).extracting(Event::kind).containsExactly(event);
            assertThat(after.events().get(0).lostBytes()).isNull();
        }
    }

    @Tag("long")
    @Test
    void theEndpointsForWritesAndForReadsSwapTheirServers() {
        try (LocalDeployment servers = LocalRedis.standalone().replicas(1).start();
                LocalEndpoint writes =
                        LocalEndpoint.like(EndpointKind.ELASTICACHE).start(servers.primary());
                LocalEndpoint reads =
                        LocalEndpoint.like(EndpointKind.ELASTICACHE).start(servers.replicas())) {
            LocalServer former = servers.primary();
            LocalServer replica = servers.replicas().get(0);
            Deployment both = Deployment.builder(Deployment.Mode.STANDALONE)
                    .seeds(List.of(NodeAddress.parse(writes.toString()), NodeAddress.parse(reads.toString())))
                    .build();
            try (Watching watch = new Watching(folder, all -> all.deployment("shop", both))) {
                untilSettled(watch);

                replica.command("REPLICAOF", "NO", "ONE");
                former.command("REPLICAOF", replica.host(), String.valueOf(replica.port()));
                writes.moveTo(replica);
                reads.moveTo(former);

                DeploymentState after =
                        watch.untilDeployment(now -> now.health().equals("ok")
                                && now.totals().failovers() > 0
                                && nodes(now).get(0).state().equals("primary")
                                && nodes(now).get(0).address().equals(writes.toString()));
                assertThat(after.totals().failovers()).as("%s", after.events()).isEqualTo(1);
            }
        }
    }

    @Tag("long")
    @Test
    void behindAProxyItSaysThatItSeesNoFailover() {
        try (LocalDeployment servers = LocalRedis.standalone().start();
                LocalEndpoint endpoint =
                        LocalEndpoint.like(EndpointKind.TWEMPROXY).start(servers.primary());
                Watching watch = watch(endpoint.uri())) {
            DeploymentState state = untilSettled(watch);

            assertThat(nodes(state)).extracting(NodeState::state).containsExactly("primary");
            assertThat(state.limits()).anyMatch(text -> text.contains("watch cannot detect failovers"));
            assertThat(state.notChecked()).anyMatch(rule -> rule.code().equals("writes-refused"));
            assertThat(state.events()).isEmpty();
        }
    }

    @Tag("long")
    @Test
    void aTimeoutOfTheUriCountsAlsoIfItIsTheClientsDefault() {
        try (LocalDeployment servers = LocalRedis.standalone().start();
                Watching watch = watch(servers.uri() + "?socketTimeout=250ms")) {
            watch.untilDeployment(DeploymentState::examined);

            servers.primary().pause();

            DeploymentState frozen =
                    watch.untilDeployment(now -> nodes(now).get(0).problem() != null);
            assertThat(nodes(frozen).get(0).problem()).contains("within 250 ms");
        }
    }
}
