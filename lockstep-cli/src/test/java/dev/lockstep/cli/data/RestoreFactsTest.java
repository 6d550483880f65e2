package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.cli.shared.PlainOutput;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RestoreFactsTest {

    @TempDir
    private Path temp;

    private String printed(String... heads) throws IOException {
        List<RestoreFacts.Folder> folders = new ArrayList<>();
        for (String head : heads) {
            Path shard = temp.resolve("shard-" + folders.size());
            Files.writeString(
                    Files.createDirectories(shard.resolve("appendonlydir")).resolve("a.1.base.rdb"), head);
            folders.add(new RestoreFacts.Folder(shard.toString(), "" + folders.size()));
        }
        StringWriter out = new StringWriter();
        PrintWriter writer = new PrintWriter(out, true);
        new RestoreFacts(1, "", 0, false, null, null, folders, List.of()).print(PlainOutput.to(writer, writer));
        return out.toString().replace(temp + "/", "");
    }

    @Test
    void eachShardGetsItsOwnProgramAndPort() throws IOException {
        assertThat(printed("REDIS0012?\tredis-ver", "REDIS0011?\nvalkey-ver", "VALKEY080")
                        .lines())
                .startsWith(
                        "redis-server --appendonly yes --dir 'shard-0' --port 6380  # slots 0",
                        "valkey-server --appendonly yes --dir 'shard-1' --port 6381  # slots 1",
                        "valkey-server --appendonly yes --dir 'shard-2' --port 6382  # slots 2");
    }

    @Test
    void aSingleServerKeepsItsDefaultPort() throws IOException {
        assertThat(printed("REDIS0010").lines()).startsWith("redis-server --appendonly yes --dir 'shard-0'");
    }
}
