package dev.lockstep.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.doctor.Doctor;
import dev.lockstep.local.EndpointKind;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** {@code status}, {@code doctor} and {@code switchover} at one address in front of a primary and its replica. */
@Execution(ExecutionMode.SAME_THREAD)
class EndpointCommandsIT {

    private static final Set<EndpointKind> WITH_HISTORY = Set.of(
            EndpointKind.ELASTICACHE,
            EndpointKind.SERVERLESS,
            EndpointKind.MEMORYSTORE_5,
            EndpointKind.TAIR_PROXY,
            EndpointKind.TENCENT,
            EndpointKind.UPSTASH);

    private static LocalDeployment servers;

    @BeforeAll
    static void start() {
        servers = LocalRedis.standalone().replicas(1).start();
        servers.primary().command("SET", "key", "value");
        await().atMost(Duration.ofMinutes(1))
                .until(() -> String.valueOf(servers.primary().command("INFO", "replication"))
                        .matches("(?s).*state=online,offset=[1-9].*"));
    }

    @AfterAll
    static void stop() {
        servers.close();
    }

    private static JsonNode json(Run run) {
        return JsonMapper.shared().readTree(run.out());
    }

    /** Runs a command that must find nothing wrong, and may advise nothing that needs the servers themselves. */
    private static String calm(String command, LocalEndpoint endpoint) {
        Run run = Run.of(command, "--fail-on", "warn", endpoint.uri());
        assertThat(run.code()).as(run.out() + run.err()).isZero();
        assertThat(run.out() + run.err())
                .doesNotContain("null", "Exception", " down ", "redis-cli", "CONFIG SET", "announce", "NEW_HOST");
        return run.unwrapped();
    }

    @Test
    void aHiddenReplicaIsNotDown() {
        try (LocalEndpoint endpoint =
                LocalEndpoint.like(EndpointKind.ELASTICACHE).start(servers.primary())) {
            assertThat(calm("status", endpoint))
                    .containsPattern("replica +\\S+ +hidden +\\d+ B +\\d s ago")
                    .contains("Affected: reads from replicas");
            assertThat(calm("doctor", endpoint))
                    .contains("does not support CONFIG GET", "Affected: reads from replicas")
                    .contains("reports it as in sync");
            assertThat(Run.of("doctor", "--explain", "users-differ", endpoint.uri())
                            .unwrapped())
                    .containsPattern("Not checked on .*reports it as in sync");

            JsonNode status = json(Run.of("status", "--json", endpoint.uri()));
            assertThat(status.at("/shards/0/replicas/0/hidden").asBoolean()).isTrue();
            assertThat(status.at("/unkeptPromises").propertyNames()).containsExactly("REPLICA_READS");
            assertThat(status.at("/unkeptPromises/REPLICA_READS").asString()).contains("replica");
            assertThat(status.toString()).doesNotContain("announce");
        }
    }

    @Test
    void ofAProxyThatTakesOnlyDataNothingIsCalledFine() {
        try (LocalEndpoint endpoint = LocalEndpoint.like(EndpointKind.TWEMPROXY).start(servers.primary())) {
            assertThat(calm("status", endpoint))
                    .contains("Not checked:", "no-primary", "writes-refused", "replica-behind");
            assertThat(calm("doctor", endpoint)).contains("1 server answered", "checks skipped", "durable writes");
            assertThat(Run.of("doctor", "--explain", "memory-full", endpoint.uri())
                            .out())
                    .contains("Not checked on");

            Run switchover = Run.of("switchover", endpoint.uri());
            assertThat(switchover.code()).isEqualTo(1);
            assertThat(switchover.err()).contains("use its own failover feature", "Nothing was changed");
        }
    }

    @Tag("long")
    @ParameterizedTest
    @EnumSource(
            mode = EnumSource.Mode.EXCLUDE,
            names = {"PLAIN", "ELASTICACHE", "TWEMPROXY"})
    void eachServiceIsUpAndSaysWhatItLacks(EndpointKind kind) {
        try (LocalEndpoint endpoint = LocalEndpoint.like(kind).start(servers.primary())) {
            for (String out : List.of(calm("status", endpoint), calm("doctor", endpoint))) {
                assertThat(out).contains("Some Lockstep features are unavailable");
                assertThat(out.contains("does not report replication details")).isEqualTo(!WITH_HISTORY.contains(kind));
            }
        }
    }

    @Tag("long")
    @Test
    void aServiceWhoseMemoryIsFullGetsACureForItsCustomer() {
        try (LocalDeployment full = LocalRedis.standalone().start();
                LocalEndpoint endpoint = LocalEndpoint.like(EndpointKind.AZURE).start(full.primary())) {
            full.primary().command("CONFIG", "SET", "maxmemory", "1");

            Run run = Run.of("doctor", endpoint.uri());

            assertThat(run.code()).isEqualTo(3);
            assertThat(run.unwrapped())
                    .contains("ERROR writes-refused", "provider's console")
                    .doesNotContain("redis-cli", "NOTE no-replica");
        }
    }

    @Tag("long")
    @Test
    void aUserThatOnlyLooksMakesNoFindingAndNoService() {
        try (LocalDeployment own = LocalRedis.standalone().start()) {
            own.primary().command(("ACL SETUSER doctor on >secret " + Doctor.RIGHTS).split(" ", -1));
            String uri = "redis://doctor:secret@127.0.0.1:" + own.primary().port();

            Run status = Run.of("status", "--fail-on", "warn", uri);
            Run doctor = Run.of("doctor", "--fail-on", "warn", uri);

            assertThat(List.of(status, doctor)).allSatisfy(run -> {
                assertThat(run.code()).isZero();
                assertThat(run.unwrapped())
                        .contains("the user is not allowed to run CLIENT ID", "connects as a different user");
            });
            assertThat(Run.of("doctor", "--explain", "no-replica", uri).out())
                    .contains("REPLICAOF")
                    .doesNotContain("provider");
            assertThat(doctor.out()).doesNotContain("provider", "skipped");
        }
    }

    @Tag("long")
    @Test
    void behindAnAddressThatSpreadsTheDoctorAsksThePrimary() {
        LocalServer replica = servers.replicas().get(0);
        try (LocalEndpoint endpoint = LocalEndpoint.to(replica, replica, servers.primary())) {
            JsonNode report = json(Run.of("doctor", "--json", endpoint.uri())).at("/deployments/0");

            assertThat(report.at("/findings").findValuesAsString("code"))
                    .contains("address-spreads", "loss-now")
                    .doesNotContain("no-primary", "wrong-role");
        }
    }

    @Tag("long")
    @Test
    void theDoctorGivesNoOrderForAnotherServerAtTheAddressOfAReplica() {
        try (LocalDeployment other = LocalRedis.standalone().start();
                LocalDeployment own = LocalRedis.standalone().replicas(1).start()) {
            LocalServer primary = own.primary();
            LocalServer replica = own.replicas().get(0);
            String port = String.valueOf(other.primary().port());
            replica.command("CONFIG", "SET", "replica-announce-port", port);
            replica.command("CLIENT", "KILL", "TYPE", "master");
            await().until(() ->
                    String.valueOf(primary.command("INFO", "replication")).contains("port=" + port + ",state=online"));
            primary.command("SET", "key", "1");
            await().until(() ->
                    !String.valueOf(primary.command("INFO", "replication")).contains(",offset=0,"));

            String report = json(Run.of("doctor", "--json", "redis://127.0.0.1:" + primary.port()))
                    .toString();

            assertThat(report)
                    .containsPattern(":" + port + " (lags by|is in sync)")
                    .doesNotContain("-p " + port, "wrong-role");
        }
    }

    @Tag("long")
    @Test
    void aProxyWithoutAServerIsAnError() {
        try (LocalDeployment own = LocalRedis.standalone().start();
                LocalEndpoint proxy = LocalEndpoint.like(EndpointKind.ENVOY)
                        .keepConnections(true)
                        .start(own.primary())) {
            assertThat(Run.of("doctor", proxy.uri()).code()).isZero();

            own.primary().kill();

            assertThat(List.of(Run.of("doctor", proxy.uri()), Run.of("status", "--fail-on", "error", proxy.uri())))
                    .allSatisfy(run -> {
                        assertThat(run.code()).isEqualTo(3);
                        assertThat(run.unwrapped()).contains("cannot reach a primary for 16 of 16 test reads");
                    });
            assertThat(Run.of("status", proxy.uri()).code()).isEqualTo(4);
        }
    }

    @Tag("long")
    @Test
    void twoPrimariesBehindOneAddressAreAnError() {
        try (LocalDeployment empty = LocalRedis.standalone().start();
                LocalEndpoint endpoint = LocalEndpoint.to(empty.primary(), servers.primary())) {
            assertThat(json(Run.of("doctor", "--json", endpoint.uri())).findValuesAsString("code"))
                    .contains("two-primaries");
            assertThat(json(Run.of("status", "--json", endpoint.uri())).toString())
                    .contains("two-primaries");
        }
    }

    @Tag("long")
    @Test
    void aSingleAddressMayLeadToACluster() {
        try (LocalDeployment cluster =
                        LocalRedis.cluster().shards(1).replicas(1).start();
                LocalEndpoint endpoint =
                        LocalEndpoint.like(EndpointKind.SERVERLESS).start(cluster.primary(0))) {
            JsonNode status = json(Run.of("status", "--json", endpoint.uri()));
            assertThat(status.at("/kind").asString()).isEqualTo("cluster");
            assertThat(status.at("/uri").asString()).isEqualTo(endpoint.uri());
            assertThat(Run.of("doctor", endpoint.uri()).out())
                    .startsWith("| " + endpoint.uri())
                    .contains("few-primaries");

            LocalServer replica = cluster.replicas(cluster.primary(0)).get(0);
            Run switchover = Run.of("switchover", endpoint.uri());
            assertThat(switchover.code()).isEqualTo(1);
            assertThat(switchover.err()).contains("belongs to a Redis Cluster", "Nothing was changed");
            assertThat(String.valueOf(replica.command("INFO", "replication"))).contains("role:slave");
        }
    }
}
