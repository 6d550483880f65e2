package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** {@link Existing#KEEP} brings back exactly the missing keys, and names the others. */
@Tag("long")
class KeepIT {

    private static final int DATABASES = 2;

    /** Each # becomes a number of its own, and ? a database. A key's first letter is its type. */
    private static final List<String> WRITES = List.of(
            "SET s# #",
            "INCR s#",
            "MSET s# # s# #",
            "APPEND s# 1",
            "RPUSH l# # #",
            "LPOP l#",
            "ZADD z# # m#",
            "DEL s# l# z#",
            "RENAME s# s#",
            "RPOPLPUSH l# l#",
            "COPY l# l# DB ? REPLACE",
            "MOVE z# ?",
            "ZUNIONSTORE z# 2 z# z#",
            "SORT l# STORE l#",
            "PEXPIREAT s# 4102444800000",
            "PERSIST s#");

    private static final List<String> RARE_WRITES = List.of("SWAPDB 0 1", "SWAPDB 0 1", "FLUSHDB", "FLUSHALL");
    private static final int KEYS_PER_TYPE = 60;

    @TempDir
    Path folder;

    private static void run(LocalServer server, int database, String line) {
        server.command(Stream.concat(
                        Stream.of("EVAL", "redis.call('SELECT', " + database + ") redis.pcall(unpack(ARGV))", "0"),
                        Stream.of(line.split(" ", -1)))
                .toArray(String[]::new));
    }

    /** Each value, and whether it expires, by database and key. */
    private static Map<String, String> contents(LocalServer server) {
        List<?> rows = (List<?>) server.command("EVAL", """
                local rows = {}
                for db = 0, ARGV[1] - 1 do
                  redis.call('SELECT', db)
                  for _, key in ipairs(redis.call('KEYS', '*')) do
                    local kind = redis.call('TYPE', key).ok
                    local value = kind == 'string' and redis.call('GET', key)
                        or kind == 'list' and redis.call('LRANGE', key, 0, -1)
                        or redis.call('ZRANGE', key, 0, -1, 'WITHSCORES')
                    rows[#rows + 1] = db .. ' ' .. key .. '=' .. cjson.encode({value, redis.call('TTL', key) > 0})
                  end
                end
                return rows""", "0", "" + DATABASES);
        Map<String, String> contents = new TreeMap<>();
        rows.stream().map(row -> row.toString().split("=", 2)).forEach(row -> contents.put(row[0], row[1]));
        return contents;
    }

    private static Load keep(Load load, List<KeptKey> kept) {
        return load.with(settings -> settings.existing(Existing.KEEP)).listener(new LoadListener() {
            @Override
            public void kept(KeptKey key) {
                kept.add(key);
            }
        });
    }

    @ParameterizedTest
    @ValueSource(ints = {1})
    void afterAnyWritesEachKeyIsTheTargetsOrElseTheSources(int seed) throws Exception {
        Random random = new Random(seed);
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("appendonly", "yes")
                        .config("appendfsync", "no")
                        .start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer sourceServer = source.primary();
            LocalServer targetServer = target.primary();
            for (int step = 0; step < 9; step++) {
                if (step % 3 == 2) {
                    ServerFolders.rewrite(sourceServer);
                }
                for (int i = 0; i < 300; i++) {
                    List<String> writes = random.nextInt(200) == 0 ? RARE_WRITES : WRITES;
                    String line = Pattern.compile("[#?]")
                            .matcher(writes.get(random.nextInt(writes.size())))
                            .replaceAll(
                                    mark -> "" + random.nextInt(mark.group().equals("?") ? DATABASES : KEYS_PER_TYPE));
                    run(sourceServer, random.nextInt(DATABASES), line);
                }
                target.flushAll();
                for (int i = random.nextInt(400); i > 0; i--) {
                    run(
                            targetServer,
                            random.nextInt(DATABASES),
                            "SET " + "slz".charAt(i % 3) + random.nextInt(KEYS_PER_TYPE) + " own");
                }
                Map<String, String> expected = contents(sourceServer);
                Map<String, String> own = contents(targetServer);
                List<String> onBothSides =
                        own.keySet().stream().filter(expected::containsKey).toList();
                expected.putAll(own);
                List<KeptKey> kept = new ArrayList<>();

                keep(ServerFolders.load(target, ServerFolders.of(source)), kept).run();

                assertThat(contents(targetServer)).isEqualTo(expected);
                List<String> named = kept.stream()
                        .map(key -> key.database() + " " + key.name())
                        .toList();
                assertThat(named).doesNotHaveDuplicates().isSubsetOf(own.keySet());
                assertThat(onBothSides).isSubsetOf(named);
            }
        }
    }

    @Tag("full")
    @ParameterizedTest
    @ValueSource(ints = {2, 3})
    void seedVariants(int seed) throws Exception {
        afterAnyWritesEachKeyIsTheTargetsOrElseTheSources(seed);
    }

    @Test
    void anExpiredKeyIsReplayedIfItWasRenewedOrRead() throws Exception {
        Path file = Files.write(
                folder.resolve("a.aof"),
                ServerFolders.commands(
                        "SET gone 1 PXAT 1",
                        "SET renewed 2 PXAT 1",
                        "PERSIST renewed",
                        "SADD read 3",
                        "PEXPIREAT read 1",
                        "ZUNIONSTORE sum 1 read"));
        try (LocalDeployment target = LocalRedis.standalone().start()) {
            assertThat(keep(ServerFolders.load(target, file), List.of()).run().expired())
                    .isEqualTo(2);
            assertThat(contents(target.primary())).containsOnlyKeys("0 renewed", "0 sum");
        }
    }

    @Test
    void aSortByPatternReadsTheFilesKeys() throws Exception {
        Path file = Files.write(
                folder.resolve("a.aof"),
                ServerFolders.commands("SET name:1 old", "RPUSH ids 1", "SORT ids GET name:* STORE names"));
        try (LocalDeployment target = LocalRedis.standalone().start()) {
            target.primary().command("SET", "name:1", "new");

            keep(ServerFolders.load(target, file), new ArrayList<>()).run();

            assertThat(target.primary().command("LRANGE", "names", "0", "-1")).isEqualTo(List.of("old"));
        }
    }
}
