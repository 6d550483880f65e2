package dev.lockstep.format.internal.file;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.FileCheck;
import dev.lockstep.sync.LoadListener;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What redis-cli writes, and what is left of it after a careless copy. */
class ServerFilesTest {

    private static final String SNAPSHOT = "REDIS0009\0\1k\1v\u00ff" + "\0".repeat(8);
    private static final String MARK = "0123456789abcdef0123456789abcdef01234567";
    private static final String NODE = """
              {
                "name": "%s",
                "host": "10.0.0.1",
                "port": 700%d,
                "replicate": %s,
                "slots": [%s],
                "slots_count": %d,
                "flags": "master",
                "current_epoch": 1
              }\
            """;

    @TempDir
    private Path folder;

    private VerifiedServerData read(String name, String bytes) throws Exception {
        return FuzzTarget.read(folder.resolve(name), bytes.getBytes(StandardCharsets.ISO_8859_1));
    }

    @ParameterizedTest
    @ValueSource(strings = {"dump.rdb", "dump.rdb.2026-12-29", "monday", "appendonly.aof"})
    void theMarkOfATransferIsNoDamage(String name) throws Exception {
        try (VerifiedServerData data = read(name, SNAPSHOT + MARK)) {
            assertThat(data.damage()).isNull();
            assertThat(data.warnings()).isEmpty();
            assertThat(data.keyCount()).isEqualTo(1);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"+2\r\n$4\r\nINCR\r\n$1\r\nn\r\n", MARK + "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n"})
    void commandsAfterASnapshotAreNeverTakenForAMark(String rest) throws Exception {
        try (VerifiedServerData data = read("monday", SNAPSHOT + rest)) {
            assertThat(data.damage()).asString().contains("beyond byte " + SNAPSHOT.length());
        }
    }

    @Test
    void aShardThatIsListedButHasNoFileIsMissed() throws Exception {
        Files.writeString(
                folder.resolve("nodes.json"),
                "[\n"
                        + String.join(
                                ",\n",
                                NODE.formatted(id(0), 0, "null", "[0,99],[200,299]", 200),
                                NODE.formatted(id(1), 1, "null", "[100,199]", 100),
                                NODE.formatted(id(2), 2, "null", "[300,16383]", 16084),
                                NODE.formatted(id(3), 3, '"' + id(0) + '"', "", 0),
                                NODE.formatted(id(4), 4, "null", "", 0))
                        + "\n]");
        for (int node = 0; node < 3; node++) {
            Files.writeString(snapshot(node), SNAPSHOT, StandardCharsets.ISO_8859_1);
        }
        assertThat(missing()).isEmpty();

        Files.move(snapshot(1), folder.resolve("renamed.rdb"));
        assertThat(missing()).isEmpty();

        Files.delete(snapshot(0));
        assertThat(missing()).singleElement().asString().contains("lists 3 shards", "only 2");

        Files.move(folder.resolve("renamed.rdb"), Path.of(snapshot(1) + ".gz"));
        assertThat(missing()).singleElement().asString().contains("10.0.0.1:7000 with 200 slots", id(0) + ".rdb");

        List<String> warnings = new ArrayList<>();
        assertThat(new FileSearch(warnings::add, warnings::add).find(folder))
                .as("a load goes on")
                .hasSize(2);
        assertThat(warnings).isEqualTo(missing());
        assertThat(FileCheck.of(folder, LoadListener.NONE).damage()).isEqualTo(missing());
    }

    private static String id(int node) {
        return String.valueOf(node).repeat(40);
    }

    private Path snapshot(int node) {
        return folder.resolve("redis-node-10.0.0.1-700" + node + "-" + id(node) + ".rdb");
    }

    private List<String> missing() {
        List<String> missing = new ArrayList<>();
        new FileSearch(warning -> {}, missing::add).find(folder);
        return missing;
    }
}
