package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.internal.backup.archive.MadeBackup;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A stored backup of format 1, made of Redis 6.2. Every later release must restore it, and find its damage. */
class BackupFormatIT {

    private static final Path STORED = Path.of("src/test/resources/backup-format-1");
    private static final String DATA = "shard-0/run-1/appendonlydir/appendonly.aof.";

    @TempDir
    Path folder;

    @BeforeEach
    void copy() throws IOException {
        try (Stream<Path> all = Files.walk(STORED)) {
            for (Path file : all.filter(Files::isRegularFile).toList()) {
                Path copy = folder.resolve(STORED.relativize(file));
                Files.createDirectories(copy.getParent());
                Files.copy(file, copy);
            }
        }
    }

    private FileCheck check() throws InterruptedException {
        return FileCheck.of(folder, LoadListener.NONE);
    }

    @Test
    void itIsRestored() throws InterruptedException {
        assertThat(check().verdict()).isEqualTo(FileCheck.Verdict.SOUND);
        try (LocalDeployment target = LocalRedis.standalone().start()) {
            Deployment uri = Deployment.parse(Copies.slow(target.uri()));
            Restore.named(folder, "marked").to(uri).run();
            assertThat(target.primary().command("LRANGE", "list", "0", "-1"))
                    .isEqualTo(List.of("in the snapshot", "before the moment"));

            Load latest = Restore.latest(folder).to(uri);
            assertThatThrownBy(latest::run).hasMessageContaining("The target already has");
            assertThat(latest.with(settings -> settings.existing(Existing.WIPE))
                            .run()
                            .targetKeys())
                    .isEqualTo(2);
            assertThat(target.primary().command("LINDEX", "list", "2")).isEqualTo("after it");
        }
    }

    @ParameterizedTest(name = "{1}")
    @CsvSource({"df8f11e3, packed format 1", "9335e109, format 2", "fc2eb8cb, extended format 2"})
    void thatOfALaterReleaseIsRestored(String release, String format) throws InterruptedException {
        Path stored = Path.of("src/test/resources/stored", release, "backup");
        assertThat(FileCheck.of(stored, LoadListener.NONE).verdict()).isEqualTo(FileCheck.Verdict.SOUND);
        try (LocalDeployment target = LocalRedis.standalone().start()) {
            Deployment uri = Deployment.parse(Copies.slow(target.uri()));
            Restore.named(stored, "marked").to(uri).run();
            assertThat(target.primary().command("LRANGE", "list", "0", "-1"))
                    .isEqualTo(List.of("in the snapshot", "before the moment"));

            Restore.from(stored)
                    .latestDespiteLoss()
                    .to(uri)
                    .with(settings -> settings.existing(Existing.WIPE))
                    .run();
            assertThat(target.primary().command("LINDEX", "list", "2")).isEqualTo("after it");
            assertThat(target.primary().command("GET", "key")).isEqualTo("value");
        }
    }

    @ParameterizedTest
    @CsvSource({"1.base.rdb, snapshot, checksum", "1.incr.aof, moment, SHA-256"})
    void aChangedValueIsFound(String name, String word, String finding) throws Exception {
        Path file = folder.resolve(DATA + name);
        String bytes = Files.readString(file, StandardCharsets.ISO_8859_1);
        Files.writeString(file, bytes.replace(word, word.toUpperCase(Locale.ROOT)), StandardCharsets.ISO_8859_1);

        assertThat(check().damage()).singleElement().asString().contains(name, finding);
        assertThatThrownBy(() -> Restore.latest(folder).into(folder.resolve("into"), LoadListener.NONE))
                .hasMessageContaining(finding);
        assertThat(folder.resolve("into")).doesNotExist();
    }

    @Tag("long")
    @ParameterizedTest
    @ValueSource(strings = {"df8f11e3", "9335e109", "fc2eb8cb"})
    void thatOfALaterReleaseIsContinued(String release, @TempDir Path copy) throws Exception {
        MadeBackup.copy(Path.of("src/test/resources/stored", release, "backup"), copy);
        try (MadeBackup made = new MadeBackup(
                copy, Restore.from(copy).latestDespiteLoss().time().plusSeconds(100))) {
            made.shard(0).resume().write("RPUSH", "list", "continued");
            made.moment();
            made.stop();
        }

        assertThat(FileCheck.of(copy, LoadListener.NONE).damage()).isEmpty();
        try (LocalDeployment target = LocalRedis.standalone().start()) {
            Restore.from(copy)
                    .latestDespiteLoss()
                    .to(Deployment.parse(Copies.slow(target.uri())))
                    .run();
            assertThat(target.primary().command("LRANGE", "list", "0", "-1"))
                    .isEqualTo(List.of("in the snapshot", "before the moment", "after it", "continued"));
        }
    }

    @Test
    void momentsDuringAndAfterAnAtomicMigrationAreRestored() throws InterruptedException {
        Path stored = Path.of("src/test/resources/stored/5d82b455/backup");
        assertThat(FileCheck.of(stored, LoadListener.NONE).verdict()).isEqualTo(FileCheck.Verdict.SOUND);
        try (LocalDeployment target = LocalRedis.standalone().start()) {
            Deployment uri = Deployment.parse(Copies.slow(target.uri()));
            Restore.at(stored, Instant.parse("2027-01-03T16:59:39Z")).to(uri).run();
            assertThat(target.primary().command("LRANGE", "list", "0", "-1"))
                    .isEqualTo(List.of("in the snapshot", "before the moment"));

            target.primary().command("FLUSHALL");
            Restore.from(stored).latestDespiteLoss().to(uri).run();
            assertThat(target.primary().command("LRANGE", "list", "0", "-1"))
                    .isEqualTo(List.of("in the snapshot", "before the moment", "after it"));
        }
    }

    @Test
    void theCandidatesOfALossAndTheStaleNoteAreRead() {
        Path stored = Path.of("src/test/resources/stored/fc2eb8cb/backup");

        assertThat(BackupListing.of(stored).incidents())
                .allMatch(BackupListing.Incident::pinned)
                .extracting(incident -> incident.candidate() + " " + incident.keys())
                .containsExactly("EARLIEST 307", "LAST 267");
        assertThat(BackupState.staleReason(stored).orElseThrow()).contains("its sync has stopped");
    }

    @Test
    void aMissingIncrementIsNotTakenForAnEarlierEnd() throws Exception {
        Files.delete(folder.resolve(DATA + "1.incr.aof"));

        assertThat(check().verdict()).isEqualTo(FileCheck.Verdict.DAMAGED);
        assertThatThrownBy(() -> Restore.latest(folder)).hasMessageContaining("1.incr.aof is missing");
    }

    @Test
    void aManifestThatAnEditorHasSavedIsRead() throws Exception {
        Path manifest = folder.resolve(DATA + "manifest");
        Files.writeString(manifest, "\uFEFF" + Files.readString(manifest).replace("\n", "\r\n"));

        assertThat(check().verdict()).isEqualTo(FileCheck.Verdict.SOUND);
    }

    @Test
    void writesThatHaveStoppedArrivingAreAGap() throws Exception {
        Instant latest = BackupState.of(folder).latest().orElseThrow();
        Instant asked = latest.plusSeconds(60);
        Files.writeString(folder.resolve("moments/1"), asked.toEpochMilli() + " 999999\n", StandardOpenOption.APPEND);

        assertThat(check().verdict()).isEqualTo(FileCheck.Verdict.GAPS);
        assertThat(BackupState.of(folder).gaps())
                .extracting(BackupState.Gap::to)
                .containsExactly(asked);
    }

    @Test
    void aSecondWhoseMomentCameLateIsNotTakenForTheSecondBefore() throws Exception {
        Instant second = Instant.ofEpochSecond(1_798_429_071);
        assertThat(Restore.at(folder, second).time()).isEqualTo(second.minusMillis(58));
        Instant before = second.minusMillis(1_058);
        Instant late = second.plusMillis(12);
        Path moments = folder.resolve("moments/1");
        Files.writeString(moments, Files.readString(moments).replace("1798429070942", "" + late.toEpochMilli()));

        assertThatThrownBy(() -> Restore.at(folder, second))
                .hasMessageContainingAll("recording was delayed", "earlier one is " + before, "later one is " + late);
        assertThat(Restore.at(folder, before).time()).isEqualTo(before);
        assertThat(Restore.at(folder, second.plusMillis(500)).time()).isEqualTo(late);
        assertThat(check().verdict()).isEqualTo(FileCheck.Verdict.SOUND);
    }

    @Test
    void anOpenIncrementThatIsShorterThanItsRunSaysCountsUpToItsLastCommand() throws Exception {
        Path manifest = folder.resolve(DATA + "manifest");
        Files.writeString(manifest, Files.readString(manifest).replaceFirst(" endoffset 258.*", ""));
        Path increment = folder.resolve(DATA + "1.incr.aof");
        Files.write(increment, Arrays.copyOf(Files.readAllBytes(increment), 150));

        assertThat(check().verdict()).isEqualTo(FileCheck.Verdict.SOUND);
        assertThat(Restore.latest(folder).time()).isEqualTo(Instant.ofEpochMilli(1_798_429_073_944L));
    }

    @Test
    void aLaterFormatIsRefused() throws IOException {
        Files.writeString(folder.resolve("lockstep-backup"), "lockstep-backup 3\n");

        assertThatThrownBy(this::check).hasMessageContaining("has format 3");
    }
}
