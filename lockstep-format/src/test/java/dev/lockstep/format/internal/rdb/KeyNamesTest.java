package dev.lockstep.format.internal.rdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** How {@link RdbSplitter} reads the names of keys. */
class KeyNamesTest {

    private static final String REDIS = "REDIS0011";
    private static final int WINDOW = 1024;

    private static RdbSplitter splitter(byte[] snapshot) {
        return new RdbSplitter(SnapshotBytes.of(snapshot, 0, snapshot.length), WINDOW, true);
    }

    @ParameterizedTest
    @ValueSource(ints = {WINDOW / 2 + 1, WINDOW + 1, 600_000, 3 << 20})
    void aNameMayBeLongerThanTheWindow(int length) throws Exception {
        RdbBytes out = RdbBytes.of(REDIS).set("r".repeat(length), "1");
        out.octets(0).compressed('c', length).string("2").set("short", "3");
        RdbSplitter splitter = splitter(out.end());
        for (String name : List.of("r".repeat(length), "c".repeat(length), "short")) {
            assertThat(splitter.next()).isEqualTo(RdbSplitter.Item.KEY);
            assertThat(splitter.key().text()).isEqualTo(name);
        }
        assertThat(splitter.next()).isEqualTo(RdbSplitter.Item.END);
    }

    @Test
    void aDamagedNameIsLocatedByTheKeyBeforeIt() throws Exception {
        byte[] snapshot = RdbBytes.of(REDIS)
                .set("before", "1")
                .octets(0, 0xc3, 2, 9, 0, 'x')
                .string("2")
                .end();
        RdbSplitter splitter = splitter(snapshot);
        splitter.next();
        assertThatThrownBy(splitter::next).hasMessageContaining("after the key 'before'");
    }
}
