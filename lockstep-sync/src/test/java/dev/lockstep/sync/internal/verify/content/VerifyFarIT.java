package dev.lockstep.sync.internal.verify.content;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.HashKey;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.verify.scan.ShardScan;
import dev.lockstep.sync.internal.verify.side.ReadCommand;
import dev.lockstep.sync.internal.verify.side.ReadConnection;
import dev.lockstep.sync.internal.verify.side.Side;
import dev.lockstep.sync.verify.Part;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.NetworkThreads;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What a far server costs, counted in round trips. */
@Tag("long")
@TestInstance(Lifecycle.PER_CLASS)
@Execution(ExecutionMode.SAME_THREAD)
class VerifyFarIT {

    private static final int ELEMENTS = 200_000;
    private static final HashKey KEY = new HashKey(3, 4);
    private static final RoundTripTime FAR = new RoundTripTime(150);

    private LocalDeployment servers;
    private LocalServer server;
    private NetworkThreads network;
    private Side side;

    @BeforeAll
    void start() throws InterruptedException {
        servers = LocalRedis.standalone().links(true).start();
        server = servers.primary();
        network = NetworkThreads.start(1);
        side = open(server.directPort());
    }

    private Side open(int port) throws InterruptedException {
        Deployment deployment = Deployment.parse("redis://127.0.0.1:" + port + "?connectTimeout=5s&socketTimeout=5s");
        return Side.open("source", deployment, network.resources(), System::nanoTime);
    }

    @AfterAll
    void stop() {
        side.close();
        network.close();
        servers.close();
    }

    private void fill(int count, String arguments) {
        server.command("FLUSHALL");
        for (int from = 1; from <= count; from += 20_000) {
            server.command(
                    "EVAL",
                    "for i = ARGV[1], ARGV[2] do redis.call(" + arguments + ") end",
                    "0",
                    String.valueOf(from),
                    String.valueOf(from + 19_999));
        }
    }

    private record Read(ValueDigest digest, long elements, int roundTrips) {}

    private Read read(ReadBudget allowed) throws InterruptedException {
        ReadConnection node = side.primary(side.shards().get(0), 0);
        KeyReadState<ValueDigest> reading =
                KeyReadState.of("k".getBytes(UTF_8), KEY, key -> new ValueDigest(key.newHasher()));
        for (int roundTrips = 0; ; roundTrips++) {
            List<ReadCommand> commands = reading.nextCommands(node.traits(), allowed);
            if (commands.isEmpty()) {
                return new Read(reading.elements(), reading.elementsRead(), roundTrips);
            }
            node.execute(commands);
            assertThat(commands).allMatch(command -> command.refusal() == null || command.isOptional());
        }
    }

    private Read readsAsPageByPage(long elements) throws InterruptedException {
        Read far = read(ReadBudget.of(32 << 20, FAR, 0));
        assertThat(far.elements()).isEqualTo(elements);
        assertThat(far.digest().sameAs(read(new ReadBudget(1, 1, 0)).digest())).isTrue();
        return far;
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            'ZADD', 'k', i, 'player:' .. i                                  | 200000  | 3
            'RPUSH', 'k', 'job:' .. i                                       | 200000  | 3
            'APPEND', 'k', '0123456789'                                     | 2000000 | 4
            'SADD', 'k', 'player:' .. i                                     | 200000  | 11
            'HSET', 'k', 'player:' .. i, i                                  | 200000  | 12
            'XADD', 'k', '7-' .. i, 'f', i                                  | 200000  | 5
            'XADD', 'k', (i + math.floor(i / 70000) * 1e9) .. '-0', 'f', i  | 200000  | 10
            """)
    void aLargeValueTakesFewRoundTrips(String arguments, long elements, int most) throws InterruptedException {
        fill(ELEMENTS, arguments);
        assertThat(readsAsPageByPage(elements).roundTrips()).isLessThanOrEqualTo(most);
    }

    @Test
    void soDoManyGroupsAndPendingEntries() throws InterruptedException {
        fill(40_000, "'XADD', 'k', i .. '-1', 'f', i");
        server.command("XADD", "k", "18446744073709551615-18446744073709551615", "f", "the highest ID");
        for (int group = 0; group < 30; group++) {
            server.command("XGROUP", "CREATE", "k", "g" + group, "0");
            String count = group == 0 ? "35000" : "1000";
            server.command("XREADGROUP", "GROUP", "g" + group, "c", "COUNT", count, "STREAMS", "k", ">");
        }
        Read far = readsAsPageByPage(40_001);
        assertThat(far.digest().count(Part.PENDING)).isEqualTo(35_000 + 29 * 1_000);
        assertThat(far.roundTrips()).isLessThanOrEqualTo(10);
    }

    @Test
    void soDoesAValueWhoseSizeTheServerHides() throws InterruptedException {
        fill(40_000, "'ZADD', 'k', i, 'player:' .. i");
        server.command("ACL", "SETUSER", "default", "-memory");
        try {
            assertThat(readsAsPageByPage(40_000).roundTrips()).isLessThanOrEqualTo(4);
        } finally {
            server.command("ACL", "SETUSER", "default", "+memory");
        }
    }

    @Test
    void aScanOfAFarServerAsksForMoreNames() throws InterruptedException {
        fill(20_000, "'SET', 'key:' .. i, i");
        servers.distance(Duration.ofMillis(FAR.millis()));
        try (Side far = open(server.port())) {
            ShardScan scan = new ShardScan(far, far.shards().get(0), 0, null);
            assertThat(scan.next()).hasSizeGreaterThan(4_000);
            assertThat(far.roundTripTime().millis()).isGreaterThanOrEqualTo(FAR.millis());
        } finally {
            servers.distance(Duration.ZERO);
        }
    }
}
