package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.cli.Run;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import tools.jackson.databind.json.JsonMapper;

/** {@code sync --from file:} on a real server: what is printed, and how it ends. */
@Tag("long")
class LoadCommandIT {
    private static final String SET = "*3\r\n$3\r\nSET\r\n$1\r\n%s\r\n$1\r\n1\r\n";

    @TempDir
    private Path folder;

    @Test
    void filesAreLoadedAndSalvaged() throws IOException {
        Path whole = Files.writeString(folder.resolve("a, b.aof"), SET.formatted("a"));
        Path other = Files.writeString(folder.resolve("b.aof"), SET.formatted("b"));
        Path cut = Files.writeString(folder.resolve("c.aof"), SET.formatted("c") + "*3\r\n");
        try (LocalDeployment target = LocalRedis.standalone().password("s3cret").start()) {
            String to = "--to=" + target.uri() + "?connectTimeout=5000ms";

            Run loaded = Run.of("sync", "--from", "FILE://" + whole, to);
            assertThat(loaded.code()).as(loaded.err()).isZero();
            assertThat(loaded.out()).contains("now has 1 key").doesNotContain("s3cret");

            String both = "--from=file:" + other + ", " + cut;
            Run refused = Run.of("sync", both, to, "--existing=replace");
            assertThat(refused.code()).isEqualTo(1);
            assertThat(refused.err()).contains("c.aof cannot be read beyond byte 27", "The target is unchanged");

            Run salvaged = Run.of("sync", both, to, "--existing=replace", "--salvage", "--json");
            assertThat(salvaged.code()).isEqualTo(3);
            assertThat(JsonMapper.shared().readTree(salvaged.out()).get("damage"))
                    .hasSize(1);
            assertThat(target.primary().command("MGET", "a", "b", "c")).isEqualTo(Arrays.asList(null, "1", "1"));
        }
    }

    @Test
    void theNeedToFitHasThreeSettings() throws IOException {
        Path file = Files.writeString(folder.resolve("a.aof"), SET.formatted("a"));
        try (LocalDeployment target = LocalRedis.standalone().start()) {
            String load = "sync --from=file:" + file + " --to=" + target.uri()
                    + "?connectTimeout=5000ms --existing=wipe --dry-run";
            long startup = Long.parseLong(String.valueOf(target.primary().command("INFO", "memory"))
                    .replaceAll("(?s).*used_memory_startup:(\\d+).*", "$1"));
            target.primary().command("CONFIG", "SET", "maxmemory", "" + (startup + (1 << 20)));

            assertThat(Run.of(load.split(" ")).code()).isZero();
            assertThat(Run.of((load + " --require-fit").split(" ")).code()).isEqualTo(1);
            target.primary().command("SET", "old", "1");
            assertThat(Run.of(load.split(" ")).err()).contains("--no-require-fit");
            assertThat(Run.of((load + " --no-require-fit").split(" ")).code()).isZero();
        }
    }

    @ParameterizedTest
    @CsvSource({
        "sync --from dump.rdb, use file:PATH",
        "sync --from file:, the path is empty",
        "sync --from file:a --cut-over, --cut-over cannot be used with --from file:PATH",
        "sync --from file:a --in-place --existing keep, --in-place cannot be used with --existing keep",
        "sync --from file:a --copy-name a, --copy-name is not supported",
        "sync --from redis://127.0.0.1:1 --salvage, --salvage requires --from file:PATH",
        "verify --from file:a, expected a deployment"
    })
    void wrongUsageIsExplained(String line, String words) {
        Run run = Run.of((line + " --to redis://127.0.0.1:1").split(" "));

        assertThat(run.code()).isEqualTo(2);
        assertThat(run.err()).contains(words);
    }
}
