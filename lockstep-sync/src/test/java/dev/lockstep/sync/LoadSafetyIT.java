package dev.lockstep.sync;

import static dev.lockstep.sync.ServerFolders.commands;
import static dev.lockstep.sync.ServerFolders.load;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** By default, a load shows clients only its result, and deletes nothing in vain or without consent. */
@Tag("long")
class LoadSafetyIT {

    private final LocalDeployment target = LocalRedis.standalone().start();
    private final LocalServer server = target.primary();

    @TempDir
    Path folder;

    @AfterEach
    void stop() {
        target.close();
    }

    private Load loadOf(Existing existing, String... lines) throws IOException {
        return load(target, Files.write(Files.createTempFile(folder, null, ".aof"), commands(lines)))
                .with(settings -> settings.existing(existing));
    }

    /** A slow load of a queue with one waiting job. The client runs several times while finished jobs are replayed. */
    private Load queueBeside(Existing existing, Runnable client) throws IOException {
        Stream<String> history = Stream.of("RPUSH jobs done", "LPOP jobs")
                .flatMap(line -> Stream.generate(() -> line).limit(75));
        return loadOf(
                        existing,
                        Stream.concat(history, Stream.of("RPUSH jobs waiting", "SET other 1"))
                                .toArray(String[]::new))
                .with(settings -> settings.keysPerSecond(100))
                .listener(new LoadListener() {
                    @Override
                    public void progress(Phase phase, long bytes, long of) {
                        if (phase == Phase.LOAD && bytes > 0 && bytes < of) {
                            client.run();
                        }
                    }
                });
    }

    @ParameterizedTest
    @EnumSource(names = {"FAIL", "REPLACE", "WIPE"})
    void aWorkerGetsNoJobThatWasDone(Existing existing) throws Exception {
        List<Object> polled = new ArrayList<>();

        queueBeside(existing, () -> polled.add(server.command("LPOP", "jobs"))).run();

        assertThat(polled).containsOnlyNulls();
        assertThat(server.command("LRANGE", "jobs", "0", "-1")).isEqualTo(List.of("waiting"));
        assertThat(server.command("DBSIZE")).isEqualTo(2L);
    }

    @Test
    void aKeyThatAClientWritesMeanwhileIsOverwrittenOnlyWithConsent() throws Exception {
        Runnable client = () -> server.command("SET", "other", "newer");

        assertThatThrownBy(queueBeside(Existing.FAIL, client)::run)
                .hasMessageContainingAll("'other'", "All other keys were loaded");
        assertThat(server.command("GET", "other")).isEqualTo("newer");
        assertThat(server.command("DBSIZE")).isEqualTo(2L);

        queueBeside(Existing.REPLACE, client).run();
        assertThat(server.command("GET", "other")).isEqualTo("1");
    }

    @ParameterizedTest
    @EnumSource
    void aSelectionThatMatchesNothingIsRefused(Existing existing) throws Exception {
        server.command("SET", "order:1", "1");
        Load load = loadOf(existing, "SET cart:1 1");
        Load misspelt = load.with(settings -> settings.include("crat:*"));

        assertThatThrownBy(misspelt::check).hasMessageContaining("No key in the files matches");
        assertThatThrownBy(misspelt::run).hasMessageContainingAll("No key in the files matches", "is unchanged");
        assertThat(server.command("GET", "order:1")).isEqualTo("1");

        load.with(settings -> settings.include("cart:*")).run();
        assertThat(server.command("GET", "cart:1")).isEqualTo("1");
    }

    @ParameterizedTest
    @EnumSource(names = {"REPLACE", "WIPE"})
    void dataThatMayNotFitIsRefusedIfKeysAreDeletedFirst(Existing existing) throws Exception {
        // The check cannot know how small the intersections are.
        Stream<String> members = IntStream.range(0, 100).mapToObj(i -> "SADD all " + "x".repeat(1_000) + i);
        Stream<String> copies = IntStream.range(0, 100).mapToObj(i -> "SDIFFSTORE none:" + i + " all all");
        Load load = loadOf(existing, Stream.concat(members, copies).toArray(String[]::new));
        server.command("CONFIG", "SET", "maxmemory", "8mb");
        assertThat(load.run().warnings()).anyMatch(warning -> warning.contains("may need"));

        server.command("SET", "newer", "1");
        assertThatThrownBy(load::check).hasMessageContaining("may need");
        assertThatThrownBy(load::run).hasMessageContainingAll("may need", "--no-require-fit", "is unchanged");
        assertThat(server.command("GET", "newer")).isEqualTo("1");

        assertThat(load.requireFit(false).run().targetKeys()).isEqualTo(1);
        server.command("CONFIG", "SET", "maxmemory", "64mb");
        assertThat(load.run().warnings()).isEmpty();
    }

    @Test
    void aLibraryOfTheTargetIsOverwrittenOnlyWithConsent() throws Exception {
        assumeTrue(Releases.knows(target, "FUNCTION"));
        String library = "#!lua\tname=app\nredis.register_function('version',function()return(%d)end)";
        server.command("FUNCTION", "LOAD", library.formatted(2));
        Load older = loadOf(Existing.FAIL, "FUNCTION LOAD " + library.formatted(1));

        assertThatThrownBy(older::check).hasMessageContaining("'app'");
        assertThatThrownBy(older::run).hasMessageContainingAll("'app'", "--existing replace");
        loadOf(Existing.FAIL, "FUNCTION LOAD " + library.formatted(2)).run();
        assertThat(server.command("FCALL", "version", "0")).isEqualTo(2L);

        older.with(settings -> settings.existing(Existing.REPLACE)).run();
        assertThat(server.command("FCALL", "version", "0")).isEqualTo(1L);
    }
}
