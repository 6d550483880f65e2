package dev.lockstep.sync;

import static dev.lockstep.sync.ServerFolders.commands;
import static dev.lockstep.sync.ServerFolders.load;
import static dev.lockstep.sync.ServerFolders.packed;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.parallel.ExecutionMode.SAME_THREAD;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedisExtension;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.internal.InfoText;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Files as people keep them, and damaged ones. */
@Execution(SAME_THREAD)
@Tag("long")
class LoadInputIT {

    @RegisterExtension
    static final LocalRedisExtension SERVER = LocalRedisExtension.standalone().flushedForEachTest();

    private final LocalDeployment target = SERVER.deployment();
    private final LocalServer server = target.primary();

    @TempDir
    Path folder;

    private Path file(String name, byte[] bytes) throws IOException {
        Files.createDirectories(folder.resolve(name).getParent());
        return Files.write(folder.resolve(name), bytes);
    }

    /** The snapshot of a server that has these keys, each with its name for a value. */
    private byte[] snapshotOf(String... keys) throws IOException {
        Arrays.stream(keys).forEach(key -> server.command("SET", key, key));
        byte[] snapshot = Files.readAllBytes(ServerFolders.snapshot(target));
        target.flushAll();
        return snapshot;
    }

    private List<String> keys() {
        return ((List<?>) server.command("KEYS", "*"))
                .stream().map(String::valueOf).sorted().toList();
    }

    private void assertRefused(Load load, String... words) {
        List<String> before = keys();
        assertThatThrownBy(load::run).isInstanceOf(SyncException.class).hasMessageContainingAll(words);
        assertThat(keys()).isEqualTo(before);
    }

    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
    void aFolderIsReadAfterAnEditorAndGzip(String encoding) throws Exception {
        file("data/dump.rdb", snapshotOf("stale"));
        file("data/appendonlydir/my base.rdb.gz", packed(snapshotOf("a", "b")));
        file("data/appendonlydir/1.incr.aof.gz", packed(commands("DEL b", "SELECT 1", "SET elsewhere 1")));
        file("data/appendonlydir/2.incr.aof", commands("SET c 1"));
        String manifest = "\uFEFF# kept\r\nfile gone.aof seq 1 type h\r\nfile \"my\\x20base.rdb\" seq 2 type b\r\n"
                + "file 1.incr.aof seq 1 type i startoffset 7\r\n\r\nfile 2.incr.aof seq 2 type i";
        file("data/appendonlydir/appendonly.aof.manifest", manifest.getBytes(Charset.forName(encoding)));

        LoadResult result = load(target, folder).run();

        assertThat(keys()).containsExactly("a", "c");
        assertThat(result.targetKeys()).isEqualTo(3);
        assertThat(result.warnings()).singleElement().asString().contains("dump.rdb is ignored");
    }

    @Test
    void aValueOfAModuleThatTheTargetLacksIsRefusedBeforeAnyKeyIsLoaded() throws Exception {
        String ofModule = "\7\1m\u0081" + "\0".repeat(8) + "\0"; // the type AAAAAAAAA, without data
        String snapshot = "REDIS0009\0\1k\1v" + ofModule + "\u00ff" + "\0".repeat(8);

        assertRefused(
                load(target, file("dump.rdb", snapshot.getBytes(StandardCharsets.ISO_8859_1))),
                "The key 'm'",
                "module type 'AAAAAAAAA'",
                "The target is unchanged");
    }

    @Test
    void aPackedValueLargerThanTheWindowIsReadTwice() throws Exception {
        byte[] noise = new byte[3 << 20];
        new Random(1).nextBytes(noise);
        String large = Base64.getEncoder().encodeToString(noise);
        server.command("MSET", "one", large, "two", large + "!");

        load(target, file("dump.rdb.gz", packed(snapshotOf()))).run();

        assertThat(server.command("MGET", "one", "two").equals(List.of(large, large + "!")))
                .isTrue();
    }

    @Test
    void theOneFileOfAnOldServerIsLoadedWithItsScripts() throws Exception {
        String script = "return(redis.call('INCR',KEYS[1]))";
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        bytes.write(snapshotOf("a"));
        bytes.write(commands("MULTI", "EVAL " + script + " 1 n"));
        bytes.write("#TS:1700000000\r\n".getBytes(StandardCharsets.US_ASCII));
        bytes.write(commands("EVALSHA " + server.command("SCRIPT", "LOAD", script) + " 1 n", "EXEC"));
        server.command("SCRIPT", "FLUSH");

        Load load = load(target, file("appendonly.aof", bytes.toByteArray()));

        assertThatThrownBy(load::run).hasMessageContainingAll("--in-place", "The target is unchanged");
        load.inPlace(true).run();

        assertThat(server.command("MGET", "a", "n")).isEqualTo(List.of("a", "2"));
    }

    @Test
    void scriptsNeedNoRoundTripEachAndMayFail() throws Exception {
        int scripts = 5_000;
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        bytes.write(commands("SELECT 1", "EVAL redis.call('INCR',KEYS[1])error('late') 1 n"));
        for (int i = 1; i < scripts; i++) {
            bytes.write(commands("EVAL return(redis.call('INCR',KEYS[1])) 1 n"));
        }
        bytes.write(commands("MOVE n 0"));
        server.command("CONFIG", "RESETSTAT");

        LoadResult result =
                load(target, file("a.aof", bytes.toByteArray())).inPlace(true).run();

        assertThat(server.command("GET", "n")).isEqualTo("" + scripts);
        assertThat(result.warnings())
                .anyMatch(text -> text.contains("A script from the AOF failed") && text.contains("late"));
        assertThat(new InfoText(String.valueOf(server.command("INFO", "stats"))).number("total_reads_processed", 0))
                .isLessThan(scripts);
    }

    @Test
    void aKeyExpiresOnlyAfterTheLastCommand() throws Exception {
        Path file = file(
                "a.aof",
                commands(
                        "SET renewed 5",
                        "PEXPIREAT renewed 1000",
                        "INCR renewed",
                        "PEXPIREAT renewed 4102444800000",
                        "SET gone 5",
                        "PEXPIREAT gone 1000",
                        "INCR gone"));

        assertThat(load(target, file).run().expired()).isEqualTo(1);

        assertThat(keys()).containsExactly("renewed");
        assertThat(server.command("GET", "renewed")).isEqualTo("6");
        assertThat((Long) server.command("PTTL", "renewed")).isBetween(1L, 4102444800000L);
    }

    @Test
    void aCutSnapshotIsSalvagedOnlyOnRequest() throws Exception {
        byte[] whole = snapshotOf("first key", "other key");
        Load load = load(target, file("dump.rdb", Arrays.copyOf(whole, whole.length - 12)));

        assertRefused(
                load,
                "dump.rdb cannot be read beyond byte " + (whole.length - 30),
                "in the value of the key",
                "--salvage");

        assertThat(load.salvage(true).run().damage()).hasSize(1);
        assertThat(keys()).hasSize(1);
    }

    @Test
    void aChangedByteIsFound() throws Exception {
        byte[] bytes = snapshotOf("a key");
        bytes[bytes.length - 10] ^= 1;

        assertRefused(load(target, file("dump.rdb", bytes)), "checksum");
    }

    @Test
    void anUnfinishedTransactionIsDroppedWhole() throws Exception {
        Load load = load(target, file("a.aof", commands("SET a 1", "MULTI", "SET b 1")));

        assertRefused(load, "a.aof cannot be read beyond byte 27", "as after a crash");

        load.salvage(true).run();
        assertThat(keys()).containsExactly("a");
    }

    @Test
    void nothingAfterAMissingOrEmptiedFileIsLoaded() throws Exception {
        file("1.aof", commands("SET a 1"));
        file("3.aof", commands("SET c 1"));
        file(
                "a.manifest",
                "file 1.aof type i\nfile 2.aof type i\nfile 3.aof type i\n".getBytes(StandardCharsets.UTF_8));
        assertRefused(load(target, folder), "2.aof", "missing", "1 later file");
        load(target, folder).salvage(true).run();
        assertThat(keys()).containsExactly("a");

        file("base.rdb", new byte[0]);
        file("a.manifest", "file base.rdb type b\nfile 3.aof type i\n".getBytes(StandardCharsets.UTF_8));
        assertRefused(load(target, folder), "base.rdb cannot be read beyond byte 0");
    }

    @Test
    void otherFilesAreNamedForWhatTheyAre() throws Exception {
        byte[] packed = packed(snapshotOf("a"));

        assertRefused(load(target, folder), "contains no .rdb");
        assertRefused(load(target, folder.resolve("none.rdb")), "none.rdb does not exist");
        assertRefused(load(target, file("empty.rdb", new byte[0])), "is empty");
        assertRefused(load(target, file("zip.rdb", new byte[] {'P', 'K', 3, 4})), "zip archive");
        assertRefused(
                load(target, file("cut.rdb.gz", Arrays.copyOf(packed, packed.length - 4))),
                "unexpected end of compressed data");
        assertRefused(load(target, file("a.1.incr.aof", commands("SET a 1"))), "is an incremental AOF file");
        assertRefused(
                load(target, file("a.manifest", "file ../a type b".getBytes(StandardCharsets.UTF_8))),
                "Line 1",
                "contains a path");
        assertRefused(
                load(target, file("a.aof", commands("SET a 1", "CONFIG SET maxmemory 1"))),
                "after byte 27",
                "'CONFIG'");
    }

    @Test
    void aKeyInTwoFilesIsNamed() throws Exception {
        file("one.rdb", snapshotOf("a", "both"));
        file("two.rdb", snapshotOf("b", "both"));

        assertRefused(load(target, folder), "key 'both'", "one.rdb and ", "two.rdb");

        load(target, folder).with(settings -> settings.exclude("both")).run();
        assertThat(keys()).containsExactly("a", "b");
    }

    @Test
    void oneServerNeitherFlushesNorDeletesTheKeysOfAnother() throws Exception {
        file("1.aof", commands("SET moved new", "SET a 1"));
        file("2.aof", commands("SET flushed 1", "FLUSHALL", "SET moved old", "DEL moved", "SET b 1"));

        load(target, folder).with(settings -> settings.mapPrefix("", "x:")).run();

        assertThat(keys()).containsExactly("x:a", "x:b", "x:moved");
        assertThat(server.command("GET", "x:moved")).isEqualTo("new");
    }

    @Test
    void keysOfTheTargetAreReplacedOnlyOnRequest() throws Exception {
        server.command("RPUSH", "list", "old");
        server.command("SET", "other", "1");
        Load load = load(target, file("a.aof", commands("RPUSH list new"))).with(settings -> settings.include("list"));

        assertRefused(load, "already has 1 key that", "--existing replace");
        Load replacing = load.with(settings -> settings.existing(Existing.REPLACE));
        replacing.check();
        assertThat(server.command("LRANGE", "list", "0", "-1")).isEqualTo(List.of("old"));

        replacing.run();
        assertThat(server.command("LRANGE", "list", "0", "-1")).isEqualTo(List.of("new"));
        assertThat(keys()).containsExactly("list", "other");
    }
}
