package dev.lockstep.sync.internal.backup.load;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.file.ServerFiles;
import dev.lockstep.format.internal.file.VerifiedServerData;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OfflineCheckTest {

    @TempDir
    Path folder;

    private final List<String> warnings = new ArrayList<>();

    private String refusal(String... lines) throws Exception {
        ByteBuf bytes = Unpooled.buffer();
        Arrays.stream(lines).forEach(line -> RespCommand.of(line.split(" ", -1)).writeTo(bytes));
        Path file = Files.write(folder.resolve("a.aof"), ByteBufUtil.getBytes(bytes));
        try (VerifiedServerData data = new VerifiedServerData(
                new ServerFiles(file, List.of(new ServerFiles.Part(file, ServerFiles.Part.WHOLE, null)), null))) {
            data.verify(read -> {});
            return new OfflineCheck(warnings::add).findLoadError(data, read -> {});
        }
    }

    @Test
    void whatServersWriteIsSound() throws Exception {
        assertThat(refusal(
                        "SET a 1 PXAT " + Long.MAX_VALUE,
                        "HPEXPIREAT h 70368744177663 FIELDS 1 f",
                        "SWAPDB 0 40",
                        "FLUSHDB",
                        "SET lockstep:ck:{06S}:owner x",
                        "RENAME lockstep:ck:{06S}:part large"))
                .isNull();
        assertThat(warnings).isEmpty();
    }

    @Test
    void anUnknownCommandNeedsAParticularTarget() throws Exception {
        assertThat(refusal("SET a 1", "flushdb-7f3a")).isNull();
        assertThat(warnings).singleElement().asString().contains("flushdb-7f3a", "rename-command");
    }

    @Test
    void whatNoTargetTakesIsDamage() throws Exception {
        for (String line : List.of("PEXPIREAT a soon", "SPOP a", "EVALSHA 00 0", "RESTORE a 0 x", "FUNCTION LOAD")) {
            assertThat(refusal("SET a 1", line)).as(line).contains("after byte 27");
        }
    }
}
