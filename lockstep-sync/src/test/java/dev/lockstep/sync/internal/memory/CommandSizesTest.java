package dev.lockstep.sync.internal.memory;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.topology.NodeAddress;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CommandSizesTest {

    private static final String KILOBYTE = "x".repeat(1_000);
    private static final MemoryLayout LAYOUT = new MemoryLayout(
            ServerFacts.of(
                    new NodeAddress("target", 6379),
                    new Reply.Status("redis_version:7.0.15\r\narch_bits:64\r\n"),
                    Map.of("list-compress-depth", "0")),
            RdbFormat.REDIS_7,
            MemoryLayout.Allocator.JEMALLOC_8);

    private static Estimate estimate(long heapBytes, int times, String... lines) throws Exception {
        KeySizeTable table = new KeySizeTable(LAYOUT, heapBytes, key -> true);
        CommandSizes sizes = new CommandSizes(key -> table, RdbFormat.REDIS_7);
        for (int i = 0; i < times; i++) {
            for (String line : lines) {
                sizes.apply(
                        0,
                        CommandWords.of(
                                line.replace("#", "" + i).replace("$", KILOBYTE).split(" ", -1)));
            }
        }
        return table.estimate();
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
        assertThat(estimate(1 << 24, 1_000, lines.split(",", -1)).minBytes()).isBetween(1_000_000L, 1_100_000L);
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
        Estimate estimate = estimate(1 << 24, 1_000, lines.split(",", -1));

        assertThat(estimate.minBytes()).isLessThan(3_000);
        assertThat(estimate.estimatedBytes()).isLessThan(20_000);
    }

    @ParameterizedTest
    @ValueSource(longs = {1 << 24, 0})
    void aFieldThatShrinksDoesNotCountWithItsFormerSize(long heapBytes) throws Exception {
        assertThat(estimate(heapBytes, 1_000, "HSET k# f $", "HSET k# f 1").minBytes())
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
        Estimate estimate = estimate(1 << 24, 1_000, lines.split(",", -1));

        assertThat(estimate.minBytes()).isLessThan(3_000);
        assertThat(estimate.estimatedBytes()).isGreaterThan(1_000_000);
    }

    @Test
    void aSampleOfTheKeysBoundsTheSumAndDoesNotMultiplyALargeKey() throws Exception {
        String[] lines = {"INCR counter:#", "RPUSH queue job-with-the-number-#", "SET gone:# $", "DEL gone:#"};
        Estimate exact = estimate(1 << 30, 100_000, lines);
        Estimate sampled = estimate(1 << 23, 100_000, lines);

        assertThat(sampled.minBytes()).isBetween(exact.minBytes() * 9 / 10, exact.minBytes() - 1);
        assertThat(sampled.estimatedBytes()).isBetween(exact.estimatedBytes(), exact.estimatedBytes() * 11 / 10);
    }

    @Test
    void thePeakOfLaterFilesComesOnTopOfWhatEarlierOnesLeave() {
        assertThat(new Estimate(100, 10, 200, 20, 1).then(new Estimate(95, 5, 150, 6, 2)))
                .isEqualTo(new Estimate(105, 15, 200, 26, 2));
    }
}
