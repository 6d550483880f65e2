package dev.lockstep.format.internal.command;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SearchCommandsTest {

    @ParameterizedTest
    @CsvSource({
        "_FT._CREATEIFNX i SCHEMA f TEXT, FT.CREATE",
        "ft._createifnx i SCHEMA f TEXT, FT.CREATE",
        "_FT._ALTERIFNX i SCHEMA ADD f TEXT, FT.ALTER",
        "_FT._DROPINDEXIFX i _FORCEKEEPDOCS, FT.DROPINDEX",
        "FT._DROPINDEXIFX i, FT.DROPINDEX",
        "FT._DROPIFX i KEEPDOCS, FT.DROP",
        "_FT.SYNUPDATE i g a b, FT.SYNUPDATE"
    })
    void theseChangeNoKey(String sent, String called) {
        assertThat(SearchCommands.clientCommandName(RespCommand.of(sent.split(" "))))
                .isEqualTo(called);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "FT._DROPINDEXIFX i DD",
                "FT._DROPIFX i",
                "FT.DROP i",
                "FT.CREATE i SCHEMA f TEXT",
                "FT.SUGADD k s 1",
                "JSON.SET k $ 1",
                "FLUSHALL"
            })
    void theseMay(String sent) {
        assertThat(SearchCommands.clientCommandName(RespCommand.of(sent.split(" "))))
                .isNull();
    }
}
