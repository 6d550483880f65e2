package dev.lockstep.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@DisabledOnOs(value = OS.WINDOWS, disabledReason = "Requires Linux or macOS: shell scripts and POSIX file modes")
class ServerBinaryTest {
    @TempDir
    Path dir;

    private Path file(String content, String mode) throws IOException {
        Path file = Files.writeString(dir.resolve("redis-server"), content);
        return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString(mode));
    }

    @Test
    void findsAServerWithoutBeingTold() {
        assertThat(ServerBinary.find(null).version()).matches("(Redis|Valkey) \\d+\\.\\d+\\.\\d+.*");
    }

    @Test
    void namesAFileThatIsNotThere() {
        assertThatThrownBy(() -> ServerBinary.find(dir.resolve("nothing")))
                .isInstanceOf(LocalRedisException.class)
                .hasMessageContaining(dir.resolve("nothing").toString())
                .hasMessageContaining("File not found");
    }

    @Test
    void namesAFileThatCannotBeRun() throws IOException {
        Path file = file("#!/bin/sh\n", "rw-------");
        assertThatThrownBy(() -> ServerBinary.find(file))
                .isInstanceOf(LocalRedisException.class)
                .hasMessageContaining("chmod +x " + file);
    }

    @Test
    void namesAProgramThatIsNoRedisServer() throws IOException {
        Path file = file("#!/bin/sh\necho 'gcc 12.2'\n", "rwx------");
        assertThatThrownBy(() -> ServerBinary.find(file))
                .isInstanceOf(LocalRedisException.class)
                .hasMessageContaining("not a redis-server")
                .hasMessageContaining("gcc 12.2");
    }

    @Test
    void namesAFileThatThisMachineCannotRun() throws IOException {
        Path file = file("#!/no/such/interpreter\n", "rwx------");
        assertThatThrownBy(() -> ServerBinary.find(file))
                .isInstanceOf(LocalRedisException.class)
                .hasMessageContaining("does not run on this machine");
    }

    @Test
    void knowsValkeyToo() throws IOException {
        Path file = file("#!/bin/sh\necho 'Valkey server v=8.1.1 sha=00000000:0'\n", "rwx------");
        assertThat(ServerBinary.find(file).version()).isEqualTo("Valkey 8.1.1");
    }

    @Test
    void passesOverWhatDoesNotRunHere() throws IOException {
        Path broken = Files.createDirectory(dir.resolve("broken"));
        Files.move(file("#!/no/such/interpreter\n", "rwx------"), broken.resolve("redis-server"));
        Path good = Files.createDirectory(dir.resolve("good"));
        Files.move(file("#!/bin/sh\necho 'Valkey server v=8.1.1 sha=0'\n", "rwx------"), good.resolve("valkey-server"));
        ServerBinary found = ServerBinary.search(() -> broken.resolve("redis-server"), broken + ":" + good);
        assertThat(found.path()).isEqualTo(good.resolve("valkey-server"));
    }

    @Test
    void saysEverythingThatWasTried() throws IOException {
        Path broken = file("#!/no/such/interpreter\n", "rwx------");
        Path taken = Files.createFile(dir.resolve("file"));
        assertThatThrownBy(() ->
                        ServerBinary.search(() -> EmbeddedBinary.unpack(List.of(taken.resolve("lockstep"))), "" + dir))
                .isInstanceOf(LocalRedisException.class)
                .hasMessageContaining(taken.resolve("lockstep").toString())
                .hasMessageContaining("XDG_CACHE_HOME")
                .hasMessageContaining(broken + "' (found on the PATH) does not run")
                .hasMessageContaining("serverBin (--server-bin)");
    }

    @Test
    void theServerThatComesAlongIsUnpackedWhereOnlyItsOwnerWrites() throws IOException {
        Path open = Files.createDirectory(dir.resolve("open"));
        Files.setPosixFilePermissions(open, PosixFilePermissions.fromString("rwxrwxrwx"));
        Path ours = dir.resolve("ours/lockstep");
        Path unpacked = EmbeddedBinary.unpack(List.of(open, ours));
        assumeTrue(unpacked != null, "No server is bundled for this platform");
        assertThat(unpacked.getParent()).isEqualTo(ours);
        assertThat(open).isEmptyDirectory();
        assertThat(ServerBinary.check(unpacked, "unpacked").version()).startsWith("Redis 7.0.15");
    }
}
