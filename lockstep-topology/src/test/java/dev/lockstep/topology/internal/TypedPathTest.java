package dev.lockstep.topology.internal;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TypedPathTest {

    private final List<String> warnings = new ArrayList<>();

    @TempDir
    Path folder;

    @ParameterizedTest
    @CsvSource({"~, /home/a", "~/b, /home/a/b", "./~/b, ./~/b", "~b.rdb, ~b.rdb", "b/$c, b/$c"})
    void only_a_leading_tilde_is_the_home(String typed, String meant) {
        assertThat(TypedPath.of(typed, folder, "/home/a", warnings::add)).hasToString(meant);
        assertThat(warnings).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"~b/c, /home/a", "$HOME/c, /home/a", "${STATE}, /home/a", "~/c, ?"})
    void what_cannot_be_expanded_stays_with_a_warning(String typed, String home) {
        assertThat(TypedPath.of(typed, folder, home, warnings::add)).hasToString(typed);
        assertThat(warnings).singleElement().asString().contains(typed, "Specify an absolute path");
    }

    @Test
    void a_folder_that_an_earlier_release_made_stays_in_use() throws IOException {
        Files.createDirectories(folder.resolve("~/backup"));
        assertThat(TypedPath.of("~/backup", folder, "/home/a", warnings::add)).hasToString("~/backup");
        assertThat(warnings).hasSize(1);
    }
}
