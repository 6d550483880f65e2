package dev.lockstep.sync.internal.psync;

import static dev.lockstep.sync.internal.command.Resp.ascii;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.key.SipHash;
import dev.lockstep.sync.internal.sink.ExpiryGrace;
import java.nio.ByteBuffer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ExpiryTableTest {

    private static final long NOW = 1_800_000_000_000L;
    private static final long HOUR = 3_600_000;

    private final ExpiryTable table = new ExpiryTable(new SipHash(1, 2), Long.MAX_VALUE);

    private static ByteBuffer key(Object name) {
        return ByteBuffer.wrap(ascii(String.valueOf(name)));
    }

    @Test
    void aKeyHasTheTimeThatWasPutLast() {
        assertThat(table.remove(0, key("a"))).isEqualTo(ExpiryTable.UNKNOWN);
        table.put(0, key("a"), NOW + 1, NOW);
        table.put(0, key("a"), NOW + 2, NOW);
        table.put(0, key("graced"), NOW + 1, NOW);
        table.put(0, key("graced"), ExpiryGrace.withGrace(NOW + 1), NOW);

        assertThat(table.remove(1, key("a"))).isEqualTo(ExpiryTable.UNKNOWN);
        assertThat(table.remove(0, key("a"))).isEqualTo(NOW + 2);
        assertThat(table.remove(0, key("a"))).isEqualTo(ExpiryTable.UNKNOWN);
        assertThat(table.remove(0, key("graced"))).isEqualTo(ExpiryTable.UNKNOWN);
    }

    @Test
    void ofTooManyKeysItKeepsThoseThatExpireSoonest() {
        IntStream.range(0, 500_000).forEach(i -> table.put(0, key("stale" + i), NOW - HOUR, NOW - HOUR));
        IntStream.range(0, 500_000).forEach(i -> table.put(0, key("before" + i), NOW + HOUR, NOW));
        IntStream.range(0, 10_000).forEach(i -> table.put(0, key(i), NOW + i, NOW));
        IntStream.range(0, 10_000).forEach(i -> table.put(0, key("after" + i), NOW + HOUR, NOW));

        assertThat(IntStream.range(0, 10_000).filter(i -> table.remove(0, key(i)) != NOW + i))
                .isEmpty();
    }
}
