package dev.lockstep.sync.internal.load;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.command.CommandWords;
import java.util.List;
import org.junit.jupiter.api.Test;

class MemoryNeedTest {

    private static final String KILOBYTE = "x".repeat(1_000);

    private static long least(String... lines) {
        MemoryNeed need = new MemoryNeed(1 << 16, 512, false, false);
        for (int i = 0; i < 1_000; i++) {
            for (String line : lines) {
                need.command(CommandWords.of(
                        line.replace("#", "" + i).replace("$", KILOBYTE).split(" ", -1)));
            }
        }
        return need.least();
    }

    @Test
    void whatStaysIsCounted() {
        for (String line : List.of("SET k# $", "RPUSH k $", "HSET k# f $", "XADD k 1-# f $", "APPEND k $")) {
            assertThat(least(line, "PEXPIREAT k# 5")).as(line).isBetween(950_000L, 1_100_000L);
        }
    }

    @Test
    void whatIsRemovedOrOverwrittenIsNot() {
        assertThat(List.of(
                        least("SET k $"),
                        least("SET k# $", "DEL k#"),
                        least("SET k# $", "RENAME k# k"),
                        least("RPUSH k $", "LPOP k"),
                        least("XADD k MAXLEN = 1 1-# f $")))
                .allMatch(bytes -> bytes < 3_000);
        assertThat(least("HSET k# f $", "HSET k# f 1")).isLessThan(50_000);
    }

    @Test
    void thePeakOfLaterFilesComesOnTopOfWhatEarlierOnesLeave() {
        MemoryNeed.Bytes first = new MemoryNeed.Bytes(100, 10, 200, 20);
        MemoryNeed.Bytes second = new MemoryNeed.Bytes(95, 5, 150, 6);

        assertThat(first.then(second)).isEqualTo(new MemoryNeed.Bytes(105, 15, 200, 26));
    }
}
