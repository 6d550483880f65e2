package dev.lockstep.sync.internal.copy.keywise;

import static dev.lockstep.format.internal.command.Resp.ascii;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.DatabaseKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class HotKeyDetectorTest {

    private static final long MILLI = 1_000_000;

    private final HotKeyDetector keys = new HotKeyDetector();
    private final List<String> warnings = new ArrayList<>();

    private void read(String name, long workMillis, long restedMillis) {
        Optional.ofNullable(keys.onLargeKeyRead(
                        DatabaseKey.of(0, ascii(name)),
                        workMillis * MILLI,
                        restedMillis * MILLI,
                        (restedMillis + 200) * MILLI))
                .ifPresent(warnings::add);
    }

    @Test
    void theCauseIsNamedOnceAndNotTheKeysThatWaitBehindIt() {
        for (int i = 0; i < 20; i++) {
            read("behind", 1, 2_000);
            read("ranking", 85, 2_000);
            read("seldom", 85, i % 3 == 0 ? 0 : 2_000);
        }
        assertThat(warnings).singleElement().asString().contains("'ranking'", "85.0 ms", "about 2.2 s");
    }

    @Test
    void oneKeyIsNamedForACrowd() {
        for (int i = 0; i < 2_000; i++) {
            read("page:" + i % 100, 1, 2_500);
        }
        assertThat(warnings).singleElement().asString().contains("'page:0'", "one of many");
    }
}
