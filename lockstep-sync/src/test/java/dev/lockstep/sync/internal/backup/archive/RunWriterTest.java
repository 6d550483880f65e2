package dev.lockstep.sync.internal.backup.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The checks of a run's data: before it is stored, and before a new process continues the run. */
class RunWriterTest {
    @ParameterizedTest(name = "packed {0}, with CRC {1}")
    @CsvSource({"false, true", "true, true", "false, false"})
    void aChangedByteIsFoundInEachClosedFile(boolean packs, boolean hasCrc, @TempDir Path folder) throws Exception {
        try (MadeBackup killed = new MadeBackup(folder, MadeBackup.START)) {
            killed.shard(0).snapshot("a").write("SET", "key", "adopted");
            killed.moment();
        }
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START.plusSeconds(10))) {
            Path run = made.shard(0).resume().write("SET", "key", "closed").run;
            made.moment();
            made.stop(packs, List.of());
            RunIndex index = BackupFolder.open(folder).runs().get(0).index();
            assertThat(index.crcBySha256()).hasSize(3);
            ChecksummedText.write(
                    index.path(),
                    index.toLines().stream()
                            .filter(line -> hasCrc || !line.startsWith("file-crc32c"))
                            .toList());

            try (RunWriter writer = RunWriter.resume(run, made.archive.sessionId())) {
                for (RunFile file : index.files()) {
                    assertThat(writer.findDamagedFile()).isEmpty();
                    byte[] intact = Files.readAllBytes(file.actualPath());
                    byte[] changed = intact.clone();
                    changed[changed.length / 2] ^= 1;
                    Files.write(file.actualPath(), changed);
                    assertThat(writer.findDamagedFile()).contains(file.actualPath());
                    Files.write(file.actualPath(), intact);
                }
            }
        }
    }

    @Test
    void aCommandThatARestoreCannotParseIsNotStored(@TempDir Path folder) throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            MadeBackup.Shard shard = made.shard(0).snapshot("a").write("SET", "key", "1");
            long end = BackupFolder.open(folder).runs().get(0).end().offset();

            assertThatThrownBy(() -> shard.write("EXEC"))
                    .hasMessageContainingAll("could not restore", "EXEC or DISCARD without MULTI");

            assertThat(BackupFolder.open(folder).runs().get(0).end().offset()).isEqualTo(end);
        }
    }

    @Test
    void theStoredChecksumsMatch(@TempDir Path folder) throws Exception {
        MadeBackup.copy(Path.of("src/test/resources/stored/fc2eb8cb/backup"), folder);
        RunIndex index = BackupFolder.open(folder).runs().get(0).index();
        assertThat(index.crcBySha256()).hasSameSizeAs(index.files());

        try (MadeBackup made = new MadeBackup(folder, index.startedAt().plusSeconds(100));
                RunWriter writer =
                        RunWriter.resume(BackupFolder.open(folder).latestRuns().get(0), made.archive.sessionId())) {
            assertThat(writer.findDamagedFile()).isEmpty();
        }
    }
}
