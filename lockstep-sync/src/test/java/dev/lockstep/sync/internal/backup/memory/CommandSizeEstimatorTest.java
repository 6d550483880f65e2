package dev.lockstep.sync.internal.backup.memory;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.topology.NodeAddress;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CommandSizeEstimatorTest {

    private static final String KILOBYTE = "x".repeat(1_000);
    private static final MemoryLayout LAYOUT = new MemoryLayout(
            ServerFacts.of(
                    new NodeAddress("target", 6379),
                    new Reply.Status("redis_version:7.0.15\r\narch_bits:64\r\n"),
                    Map.of("list-compress-depth", "0")),
            RdbFormat.REDIS_7,
            MemoryLayout.Allocator.JEMALLOC_8);

    private static MemoryEstimate estimate(long heapBytes, int times, String... lines) throws Exception {
        SimulatedServer server = new SimulatedServer(LAYOUT, heapBytes, key -> true);
        CommandSizeEstimator sizes = new CommandSizeEstimator(key -> server, RdbFormat.REDIS_7);
        for (int i = 0; i < times; i++) {
            for (String line : lines) {
                sizes.apply(
                        0,
                        RespCommand.of(
                                line.replace("#", "" + i).replace("$", KILOBYTE).split(" ", -1)));
            }
        }
        return server.estimate();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "SET k# $",
                "RPUSH k $",
                "HSET k# f $",
                "HSET k f# $",
                "XADD k 1-# f $",
                "APPEND k $",
                "ZADD k 1 $#",
                "RPUSH k $ $,LPOP k",
                "SET t $,RENAME t k#",
                "HSET k# f $ seen 1,HSET k# seen 2"
            })
    void whatStaysIsCounted(String lines) throws Exception {
        assertThat(estimate(1 << 24, 1_000, lines.split(",", -1)).minPeakBytes())
                .isBetween(1_000_000L, 1_100_000L);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "SET k $",
                "SET k# $,DEL k#",
                "SET k# $,RENAME k# k",
                "RPUSH k# $,LPOP k#",
                "LPUSH k $,LTRIM k 0 0",
                "XADD k MAXLEN = 1 1-# f $",
                "ZINCRBY k 1 $",
                "SADD k $#,SREM k $#",
                "LPUSH a $,RPOPLPUSH a b,LREM b -1 $",
                "ZADD k # $#,ZPOPMIN k"
            })
    void whatIsRemovedOrOverwrittenIsNot(String lines) throws Exception {
        MemoryEstimate estimate = estimate(1 << 24, 1_000, lines.split(",", -1));

        assertThat(estimate.minPeakBytes()).isLessThan(3_000);
        assertThat(estimate.estimatedPeakBytes()).isLessThan(20_000);
    }

    @ParameterizedTest
    @ValueSource(longs = {1 << 24, 0})
    void aFieldThatShrinksDoesNotCountWithItsFormerSize(long heapBytes) throws Exception {
        assertThat(estimate(heapBytes, 1_000, "HSET k# f $", "HSET k# f 1").minPeakBytes())
                .isLessThan(100_000);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "ZADD k # $#,ZREMRANGEBYSCORE k 0 1",
                "XADD k MINID = 1-0 1-# f $",
                "RPUSH k $ $#,LREM k 0 $",
                "SADD a $,SUNIONSTORE k# a"
            })
    void whatMayStayCountsOnlyForTheWarning(String lines) throws Exception {
        MemoryEstimate estimate = estimate(1 << 24, 1_000, lines.split(",", -1));

        assertThat(estimate.minPeakBytes()).isLessThan(3_000);
        assertThat(estimate.estimatedPeakBytes()).isGreaterThan(1_000_000);
    }

    @Test
    void aSampleOfTheKeysBoundsTheSumAndDoesNotMultiplyALargeKey() throws Exception {
        String[] lines = {"INCR counter:#", "RPUSH queue job-with-the-number-#", "SET gone:# $", "DEL gone:#"};
        MemoryEstimate exact = estimate(1 << 30, 100_000, lines);
        MemoryEstimate sampled = estimate(1 << 23, 100_000, lines);

        assertThat(sampled.minPeakBytes()).isBetween(exact.minPeakBytes() * 9 / 10, exact.minPeakBytes() - 1);
        assertThat(sampled.estimatedPeakBytes())
                .isBetween(exact.estimatedPeakBytes(), exact.estimatedPeakBytes() * 11 / 10);
    }

    @Test
    void thePeakOfLaterFilesComesOnTopOfWhatEarlierOnesLeave() {
        assertThat(new MemoryEstimate(100, 10, 200, 20, 1).followedBy(new MemoryEstimate(95, 5, 150, 6, 2)))
                .isEqualTo(new MemoryEstimate(105, 15, 200, 26, 2));
    }
}
