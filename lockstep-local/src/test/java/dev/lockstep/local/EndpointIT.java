package dev.lockstep.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.ConnectException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What a client sees of servers that stay healthy. */
@Execution(ExecutionMode.SAME_THREAD)
class EndpointIT {
    private static final String OK = "+OK\r\n";

    @RegisterExtension
    static final LocalRedisExtension redis =
            LocalRedisExtension.running(LocalRedis.standalone().replicas(2)).flushedForEachTest();

    private static LocalEndpoint.Plan plain() {
        return LocalEndpoint.like(EndpointKind.PLAIN);
    }

    private static int landsOn(Caller caller) throws IOException {
        return Integer.parseInt(Objects.requireNonNull(
                LocalServer.parseFields(caller.call("INFO server")).get("tcp_port")));
    }

    @ParameterizedTest
    @EnumSource(names = {"PLAIN", "ELASTICACHE"})
    void newConnectionsFollowTheAddressAndOpenOnesStayUntilTheyAreCut(EndpointKind kind, LocalDeployment servers)
            throws IOException {
        List<LocalServer> replicas = servers.replicas();
        try (LocalEndpoint endpoint = LocalEndpoint.like(kind).start(servers.primary());
                Caller old = new Caller(endpoint)) {
            assertThat(landsOn(old)).isEqualTo(servers.primary().port());

            endpoint.moveTo(replicas);
            for (int i = 0; i < 3; i++) {
                try (Caller fresh = new Caller(endpoint)) {
                    assertThat(landsOn(fresh)).isEqualTo(replicas.get(i % 2).port());
                }
            }
            assertThat(landsOn(old)).isEqualTo(servers.primary().port());
            assertThat(endpoint.acceptedConnections()).isEqualTo(4);
            await().until(() -> endpoint.openConnections() == 1);

            endpoint.cutConnections();
            assertThat(old.rest()).isEmpty();
            assertThat(endpoint.openConnections()).isZero();
        }
    }

    /** Each refusal and each changed INFO shows that the endpoint still knows which reply belongs to which request. */
    @ParameterizedTest
    @ValueSource(ints = {2, 3})
    void aPipelineGetsTheServersBytesExceptWhereTheRulesApply(int protocol, LocalDeployment servers)
            throws IOException {
        String[] commands = {
            "HELLO " + protocol,
            "FLUSHALL",
            "SET text cluster_enabled:0\r\n",
            "RPUSH list message subscribe",
            "HSET hash a 1",
            "SUBSCRIBE a b a",
            "PSUBSCRIBE p*",
            "PING",
            "TIME",
            "UNSUBSCRIBE",
            "UNSUBSCRIBE",
            "SUBSCRIBE",
            "PUNSUBSCRIBE q* p*",
            "LRANGE list 0 -1",
            "HGETALL hash",
            "GET missing",
            "INFO cluster",
            "CLIENT REPLY SKIP",
            "PING",
            "CLIENT REPLY OFF",
            "PING",
            "CLIENT REPLY ON",
            "MULTI",
            "HGETALL hash",
            "INFO cluster",
            "EXEC",
            "MULTI",
            "SET never 1",
            "TIME",
            "EXEC",
            "BLPOP missing 0.01",
            "SUBSCRIBE c",
            "RESET",
            "LRANGE list 0 -1",
            "INFO cluster",
            "GET text",
            "QUIT"
        };
        String[] withUnknown = List.of(commands).stream()
                .map(command -> command.replace("TIME", "NOSUCH"))
                .toArray(String[]::new);
        try (LocalEndpoint endpoint =
                        plain().refuse("time").info("cluster_enabled", "7").start(servers.primary());
                Caller direct = new Caller(servers.primary().port());
                Caller caller = new Caller(endpoint)) {
            direct.send(withUnknown).next(); // the reply to HELLO has the connection's own ID
            String expected = direct.rest()
                    .replaceAll("unknown command .NOSUCH.*", "unknown command 'TIME'")
                    .replace("Cluster\r\ncluster_enabled:0", "Cluster\r\ncluster_enabled:7");

            caller.send(commands).next();

            assertThat(caller.rest())
                    .isEqualTo(expected)
                    .contains("EXECABORT", "cluster_enabled:7", "cluster_enabled:0", "'TIME'");
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 3})
    void aMessageIsNotTakenForAReply(int protocol, LocalDeployment servers) throws IOException {
        try (LocalEndpoint endpoint = plain().refuse("TIME").start(servers.primary());
                Caller caller = new Caller(endpoint)) {
            caller.call("HELLO " + protocol);
            caller.call("SUBSCRIBE news");
            try (Caller publisher = new Caller(endpoint)) {
                int messages = 0;
                for (int i = 0; i < 200; i++) {
                    publisher.send("PUBLISH news " + i);
                    String frame = caller.call("TIME");
                    for (; !frame.equals("-ERR unknown command 'TIME'\r\n"); frame = caller.next()) {
                        assertThat(frame).contains("message").endsWith("\n" + messages++ + "\r\n");
                    }
                }
                assertThat(messages).isPositive();
            }
        }
    }

    @Test
    void aPushPassesABlockedCommand(LocalDeployment servers) throws IOException {
        try (LocalEndpoint endpoint = plain().refuse("TIME").start(servers.primary());
                Caller caller = new Caller(endpoint)) {
            caller.call("HELLO 3");
            caller.call("CLIENT TRACKING ON");
            caller.call("GET price");
            caller.send("BLPOP jobs 0", "TIME");
            await().until(() -> "1".equals(servers.primary().info("clients").get("blocked_clients")));

            servers.primary().command("SET", "price", "2");
            assertThat(caller.next()).startsWith(">").contains("invalidate");
            servers.primary().command("RPUSH", "jobs", "one");
            assertThat(caller.next()).contains("one");
            assertThat(caller.next()).startsWith("-ERR unknown command");
        }
    }

    @Tag("long")
    @Test
    void bigValuesAndLongPipelinesArriveWholeAlsoIfTheCallerReadsLate(LocalDeployment servers) throws IOException {
        String big = "\r\n$5\u00ff\0*".repeat(1_000_000);
        try (LocalEndpoint endpoint = LocalEndpoint.like(EndpointKind.ENVOY).start(servers.primary());
                Caller caller = new Caller(endpoint)) {
            caller.send("SET big " + big, "GET big", "GET big", "SET big " + big);
            caller.send(IntStream.range(0, 50_000).mapToObj(i -> "INCR n").toArray(String[]::new));

            for (String reply :
                    List.of(OK, Frame.bulk(big).wire(), Frame.bulk(big).wire(), OK)) {
                assertThat(caller.next().equals(reply)).isTrue();
            }
            for (int i = 1; i <= 50_000; i++) {
                assertThat(caller.next()).isEqualTo(":" + i + "\r\n");
            }
        }
    }

    @Test
    void inlineCommandsWorkAndWhatIsNoRespEndsOnlyItsConnection(LocalDeployment servers) throws IOException {
        try (LocalEndpoint endpoint = plain().refuse("CLIENT ID").start(servers.primary());
                Caller caller = new Caller(endpoint);
                Caller other = new Caller(endpoint)) {
            assertThat(caller.write("PING\r\n\r\nclient id\nCLIENT SETNAME a\r\n*x\r\nPING\r\n")
                            .rest())
                    .isEqualTo("+PONG\r\n-ERR unknown command 'CLIENT ID'\r\n+OK\r\n"
                            + "-ERR Protocol error: invalid length\r\n");
            assertThat(other.call("PSYNC ? -1")).startsWith("-ERR unknown command");
        }
    }

    @Test
    void elastiCacheHidesTheOtherNodesAndClosesAfterReadonly(LocalDeployment servers) throws IOException {
        try (LocalEndpoint endpoint = LocalEndpoint.like(EndpointKind.ELASTICACHE)
                        .start(servers.primary(), servers.replicas().get(0));
                Caller primary = new Caller(endpoint);
                Caller replica = new Caller(endpoint)) {
            List<String> ports = Pattern.compile("port[=:](\\d+)")
                    .matcher(primary.call("INFO replication") + replica.call("INFO replication"))
                    .results()
                    .map(port -> port.group(1))
                    .toList();

            assertThat(ports).hasSize(3).doesNotHaveDuplicates();
            for (String port : ports) {
                assertThatThrownBy(() -> new Caller(Integer.parseInt(port))).isInstanceOf(ConnectException.class);
            }
            assertThat(primary.call("ROLE") + replica.call("ROLE")).contains(ports);
            assertThat(replica.send("PING", "SET a 1", "PING").rest()).matches("\\+PONG\r\n-READONLY.*\r\n");
        }
    }

    @Test
    void twemproxyClosesAtACommandThatItDoesNotKnow(LocalDeployment servers) throws IOException {
        try (LocalEndpoint endpoint = LocalEndpoint.like(EndpointKind.TWEMPROXY).start(servers.primary());
                Caller caller = new Caller(endpoint)) {
            assertThat(caller.send("SET a 1", "HELLO 3", "SET b 1").rest()).isEqualTo(OK);
            assertThat(servers.primary().command("KEYS", "*")).isEqualTo(List.of("a"));
        }
    }

    @ParameterizedTest
    @CsvSource({
        "SERVERLESS, CLIENT ID, unknown command, :",
        "AZURE, INFO, '# Replication\r\nrole:master\r\n\r\n# CPU', master_repl",
        "AZURE, INFO replication, role:master, connected_slaves",
        "REDIS_CLOUD, INFO, 'master_repl_offset:0\r', master_replid|slave0",
        "MEMORYSTORE_5, CLIENT SETNAME a, unknown command, OK",
        "TAIR_PROXY, WAIT 0 0, unknown command, :",
        "TENCENT, HELLO 3, unknown command, proto",
        "UPSTASH, INFO, master_replid, run_id",
        "DRAGONFLY, INFO, master_replid, run_id|master_replid2|master_repl_offset",
        "KEYDB, INFO, role:active-replica, role:master",
        "GARNET, INFO, master_repl_offset:N/A, master_replid:0*[1-9a-f]",
        "KVROCKS, INFO, master_repl_offset, run_id|master_replid|slave0",
        "ENVOY, ROLE, unknown command, master",
        "PREDIXY, INFO, $0, role"
    })
    void aModelAnswersAsItsSourcesSay(
            EndpointKind kind, String command, String has, String lacks, LocalDeployment servers) throws IOException {
        try (LocalEndpoint endpoint = LocalEndpoint.like(kind).start(servers.primary());
                Caller caller = new Caller(endpoint)) {
            assertThat(caller.call(command)).contains(has).doesNotContainPattern(lacks);
            assertThat(caller.call("SET a 1")).isEqualTo(OK);
        }
    }

    @Test
    void nothingOutlivesAnEndpoint(LocalDeployment servers) throws IOException {
        LocalEndpoint endpoint = LocalEndpoint.like(EndpointKind.ELASTICACHE).start(servers.primary());
        String thread = "lockstep-proxy-endpoint-" + endpoint.port();
        try (Caller caller = new Caller(endpoint)) {
            caller.call("CLIENT SETNAME left-behind");
            assertThat(Thread.getAllStackTraces().keySet())
                    .extracting(Thread::getName)
                    .contains(thread);

            endpoint.close();
            endpoint.close();

            assertThat(caller.rest()).isEmpty();
        }
        assertThat(Thread.getAllStackTraces().keySet())
                .extracting(Thread::getName)
                .doesNotContain(thread);
        await().ignoreExceptions()
                .untilAsserted(() -> PortLease.of(endpoint.port()).close());
        await().until(() ->
                !String.valueOf(servers.primary().command("CLIENT", "LIST")).contains("left-behind"));
    }

    @Test
    void aMistakeInAPlanIsNamed() {
        Map<String, Runnable> mistakes = Map.of(
                "at least one server", LocalEndpoint::to,
                "Invalid command", () -> plain().refuse("CLIENT KILL ID"),
                "single-line", () -> plain().info("role", "a\r\nb"));
        mistakes.forEach((words, mistake) -> assertThatThrownBy(mistake::run)
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining(words));
    }

    @Test
    @Tag("long")
    void onlyAPlainEndpointCarriesTls() throws IOException {
        try (LocalDeployment secure =
                        LocalRedis.standalone().tls(true).password("p@ss").start();
                LocalEndpoint endpoint = LocalEndpoint.to(secure.primary())) {
            Endpoint server = secure.primary().spec().endpoint();

            assertThat(new Endpoint(endpoint.port(), server.login(), server.tls())
                            .call(LocalRedis.DEFAULT_START_TIMEOUT, "PING"))
                    .isEqualTo("PONG");
            assertThat(endpoint.uri()).isEqualTo("rediss://:p%40ss@127.0.0.1:" + endpoint.port());
            assertThatThrownBy(() -> LocalEndpoint.like(EndpointKind.AZURE).start(secure.primary()))
                    .hasMessageContaining("TLS");
        }
    }
}
