package dev.lockstep.format.internal.rdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What modules keep in a snapshot beside the keys is skipped and reported. */
class ModuleDataTest {

    private static RdbSplitter splitter(byte[] snapshot) {
        return new RdbSplitter(new HeldSnapshot(snapshot), 64, true);
    }

    private static List<String> keys(RdbSplitter splitter) throws IOException, InterruptedException {
        List<String> keys = new ArrayList<>();
        while (splitter.next() != RdbSplitter.Item.END) {
            keys.add(splitter.key().text());
        }
        return keys;
    }

    @Test
    void theKeysOfARecordedLinkAreFoundBetweenIt() throws Exception {
        byte[] link = Objects.requireNonNull(getClass().getResourceAsStream("/redis-8.8-module.psync"))
                .readAllBytes();
        String text = new String(link, StandardCharsets.ISO_8859_1);
        String mark = text.substring(text.indexOf("$EOF:") + 5, text.indexOf("$EOF:") + 45);
        RdbSplitter splitter = splitter(Arrays.copyOfRange(link, text.indexOf("REDIS0014"), text.lastIndexOf(mark)));
        assertThat(keys(splitter)).containsExactly("s", "mod");
        assertThat(splitter.value().type()).isEqualTo(RdbType.MODULE_2);
        assertThat(splitter.facts().skippedModuleTypes()).containsExactly("test__rdb");
    }

    @ParameterizedTest
    @CsvSource({"ft_index0, 0, false", "scdtype00, 0, false", "ft_index0, 1, true", "other-one, 0, true"})
    void whatHoldsNothingIsNotTold(String type, int count, boolean reported) throws Exception {
        RdbBytes counted = new RdbBytes().length(2).length(count);
        RdbSplitter splitter = splitter(RdbBytes.of("REDIS0012")
                .raw(RdbBytes.module(type, new RdbBytes()))
                .set("a", "1")
                .raw(RdbBytes.module(
                        type, count == 0 ? counted : counted.length(5).string("x".repeat(500))))
                .set("b", "1")
                .end());
        splitter.next();
        assertThat(splitter.facts().skippedModuleTypes()).as("without any part").isEmpty();
        assertThat(keys(splitter)).containsExactly("b");
        assertThat(splitter.facts().skippedModuleTypes()).isEqualTo(reported ? Set.of(type) : Set.of());
    }

    @Test
    void damageIsToldAsDamage() {
        RdbBytes parts = new RdbBytes().length(5).string("some").length(6).length(1);
        byte[] damaged = RdbBytes.of("REDIS0012")
                .raw(RdbBytes.module("ft_index0", parts))
                .set("a", "1")
                .end();
        RdbSplitter splitter = splitter(damaged);
        assertThatThrownBy(splitter::next)
                .isInstanceOf(OperatorNeededException.class)
                .hasCauseInstanceOf(RdbDamageException.class)
                .hasMessageContaining("unknown opcode 6 in module data")
                .hasMessageContaining("before the first key");
        assertThat(splitter.facts().skippedModuleTypes()).isEmpty();
    }
}
