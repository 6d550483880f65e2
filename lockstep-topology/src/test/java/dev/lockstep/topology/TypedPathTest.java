package dev.lockstep.topology;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TypedPathTest {

    @TempDir
    Path folder;

    @ParameterizedTest
    @CsvSource({"~, /home/a", "~/b, /home/a/b", "./~/b, ./~/b", "~b.rdb, ~b.rdb", "b/$c, b/$c"})
    void only_a_leading_tilde_is_the_home(String typed, String meant) {
        assertThat(TypedPath.of(typed, folder, "/home/a")).hasToString(meant);
    }

    @ParameterizedTest
    @CsvSource({"~b/c, /home/a", "$HOME/c, /home/a", "${STATE}, /home/a", "~/c, ?"})
    void what_cannot_be_expanded_is_refused(String typed, String home) {
        assertThatThrownBy(() -> TypedPath.of(typed, folder, home)).hasMessageContaining("write the full path");
    }

    @Test
    void a_folder_that_an_earlier_release_made_stays_in_use() throws IOException {
        Files.createDirectories(folder.resolve("~/backup"));
        assertThat(TypedPath.of("~/backup", folder, "/home/a")).hasToString("~/backup");
    }
}
