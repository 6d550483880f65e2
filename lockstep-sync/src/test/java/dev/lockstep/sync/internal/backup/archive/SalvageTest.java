package dev.lockstep.sync.internal.backup.archive;

import static dev.lockstep.sync.internal.backup.archive.MadeBackup.START;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A salvage takes all that the files have, and says truly where that ends. */
class SalvageTest {
    private static final String AFTER = "Writes to shard-0 after ";

    @TempDir
    Path folder;

    private RestorePoint latest() {
        return new MomentSelector(BackupFolder.open(folder), true).select(MomentSelector::latest);
    }

    private RestorePoint until(int second) {
        return new MomentSelector(BackupFolder.open(folder), true).select(choice -> choice.at(at(second), 0));
    }

    private static Instant at(int second) {
        return START.plusSeconds(second);
    }

    private static void write(MadeBackup made, int second, String... words) throws Exception {
        made.now = at(second);
        made.shard(0).write(words);
    }

    @Test
    void damageInAnOpenIncrementSetsTheTime() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, START)) {
            made.shard(0).snapshot("a");
            write(made, 10, "SET", "key", "first");
            write(made, 20, "SET", "key", "second");
            made.moment();
        }
        Path increment = MadeBackup.files(folder, ".*incr.aof").get(0);
        Files.writeString(increment, Files.readString(increment).replace("second", "secant"));

        assertThat(MadeBackup.data(latest())).endsWith("a first;");
        assertThat(latest().time()).isEqualTo(at(10));
        assertThat(latest().salvageLosses()).containsExactly(increment + " is damaged", AFTER + at(10));
    }

    @Test
    void aTimeWithoutMomentsIsReachedAndAFlushIsNamed() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, START, null, 2)) {
            made.shard(0).snapshot("a");
            made.shard(1).snapshot("b");
            made.moment();
            write(made, 30, "SET", "key", "1");
            write(made, 60, "flushall");
        }

        assertThat(latest().warnings()).singleElement().asString().contains("FLUSHALL on shard-0", "choose " + at(30));
        assertThat(MadeBackup.data(until(30))).contains(":a 1;", ":b;");
        assertThat(until(59).warnings()).isEmpty();
        assertThat(until(59).salvageLosses())
                .contains(AFTER + at(30) + ", and any keys that migrated to that shard after that time");
    }

    @ParameterizedTest
    @CsvSource({"killed, a first second", "stopped, a first second", "packed, a first second", "damaged, a"})
    void aRunDoesWithoutItsIndex(String how, String data) throws Exception {
        try (MadeBackup made = new MadeBackup(folder, START)) {
            made.shard(0).offset = 4711;
            made.shard(0).snapshot("a");
            write(made, 10, "SET", "key", "first");
            made.closeFiles();
            write(made, 20, "SET", "key", "second");
            made.moment();
            if (!how.equals("killed")) {
                made.stop(how.equals("packed"), List.of());
            }
        }
        Files.delete(MadeBackup.files(folder, ".*/index-.*").get(0));
        if (how.equals("damaged")) {
            Path increment = MadeBackup.files(folder, ".*incr.aof").get(0);
            Files.writeString(increment, Files.readString(increment).replace("first", "worst"));
        }

        assertThatThrownBy(MadeBackup.choice(folder)::latest).hasMessageContaining("--salvage");
        assertThat(MadeBackup.data(latest())).isEqualTo("0-16383:" + data + ";");
        assertThat(latest().time()).isEqualTo(at(how.equals("damaged") ? 0 : 21));
        assertThat(latest().salvageLosses())
                .filteredOn(text -> text.endsWith("incr.aof is damaged"))
                .hasSize(how.equals("damaged") ? 1 : 0);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aSlowSnapshotIsOfTheTimeWhenItWasTaken(boolean hasSomeWrites) throws Exception {
        try (MadeBackup made = new MadeBackup(folder, START)) {
            made.shard(0).offset = 1_000;
            made.moment();
            made.now = at(30);
            made.shard(0).offset = 0;
            made.shard(0).snapshot("a", START);
            if (hasSomeWrites) {
                write(made, 31, "SET", "key", "1");
            }
        }

        for (RestorePoint point : List.of(latest(), until(15))) {
            assertThat(MadeBackup.data(point)).endsWith(hasSomeWrites ? ":a 1;" : ":a;");
            assertThat(point.salvageLosses()).containsExactly(AFTER + START);
        }
    }
}
